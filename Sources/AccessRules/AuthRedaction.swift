import ClusterModel

/// Hides the values of the two options of `pg_hba.conf` that are passwords, also in comments and in text that does not parse.
package enum AuthRedaction {
    private static let names: [String] = ["ldapbindpasswd=", "radiussecrets=", "radiussecret="]

    package static func redacted(_ text: String) -> String {
        var rest: ArraySlice<UInt8> = Array(text.utf8)[...]
        var result: [UInt8] = []
        var isInQuotes: Bool = false
        while let byte = rest.popFirst() {
            result.append(byte)
            if byte == UInt8(ascii: "\"") { isInQuotes.toggle() }
            if byte == UInt8(ascii: "\n") { isInQuotes = false }
            guard byte == UInt8(ascii: "="), names.contains(where: { result.suffix($0.utf8.count).elementsEqual($0.utf8) }) else {
                continue
            }
            result += (Redactor.mark + (isInQuotes ? "\"" : "")).utf8
            dropValue(from: &rest, isInQuotes: &isInQuotes)
        }
        return String(decoding: result, as: UTF8.self)
    }

    private static func dropValue(from rest: inout ArraySlice<UInt8>, isInQuotes: inout Bool) {
        while let byte = rest.first, byte != UInt8(ascii: "\n"), isInQuotes || !" \t\r".utf8.contains(byte) {
            if byte == UInt8(ascii: "\"") { isInQuotes.toggle() }
            rest.removeFirst(["\\\n", "\\\r\n"].first { rest.starts(with: $0.utf8) }?.utf8.count ?? 1)
        }
    }
}
