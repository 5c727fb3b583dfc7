import ClusterModel
import FoundationEssentials

/// The one form in which JSON is written into an archive: UTF-8, keys sorted by their bytes, no white space, no floats,
/// integers within ±(2^53-1), only necessary escapes, no line end. Equal values have equal bytes, so they can be hashed.
package enum CanonicalJSON {
    /// Limit: nesting of arrays and objects.
    static let maximumDepth = 64
    /// Limit: a value of one byte takes about 70 in memory, so the size of a document alone bounds nothing.
    static let maximumValues: Int = 2_000_000
    static let largestInteger: Int64 = (1 << 53) - 1

    /// - Throws: `.invalidData` for a value that has no canonical form, such as one with a fraction.
    package static func encode(_ value: some Encodable) throws(BastionError) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let bytes: [UInt8]
        do {
            bytes = Array(try encoder.encode(value))
        } catch {
            throw BastionError(.internal, "cannot write a value as JSON", detail: "\(error)")
        }
        try check(bytes)
        return bytes
    }

    /// - Throws: `.integrity` when `bytes` are not one document in canonical form.
    @discardableResult
    package static func check(_ bytes: [UInt8]) throws(BastionError) -> JSONValue {
        let value: JSONValue
        do throws(BastionError) { value = try JSONParser.parse(bytes, maximumDepth: maximumDepth, maximumValues: maximumValues) } catch {
            throw problem(error.message)
        }
        try checkKeysAndNumbers(of: value)
        guard value.canonicalBytes == bytes else { throw problem("it has white space, or an escape that is not necessary") }
        return value
    }

    private static func checkKeysAndNumbers(of value: JSONValue) throws(BastionError) {
        switch value {
        case .number(let text):
            guard let number = Int64(text), number.magnitude <= largestInteger, text != "-0" else {
                throw problem("a number is not an integer of at most 53 bits in its shortest form")
            }
        case .array(let elements):
            for element in elements { try checkKeysAndNumbers(of: element) }
        case .object(let members):
            guard zip(members, members.dropFirst()).allSatisfy({ $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }) else {
                throw problem("keys are not sorted")
            }
            for member in members { try checkKeysAndNumbers(of: member.value) }
        case .null, .bool, .string: break
        }
    }

    private static func problem(_ reason: String) -> BastionError {
        BastionError(.integrity, "a document is not canonical JSON", detail: reason)
    }
}
