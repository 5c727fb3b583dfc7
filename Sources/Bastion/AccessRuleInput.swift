import ClusterModel
import Glibc
import Host

/// The client's part of `hba set`: the files are on the machine where the command is typed.
package enum AccessRuleInput {
    /// Replaces `file` and `ident_file` by `rules` and `ident`.
    package static func readingFiles(of input: JSONValue) throws(BastionError) -> JSONValue {
        var result: JSONValue = input
        for (option, field) in [("file", "rules"), ("ident_file", "ident")] {
            guard let path = input[option]?.string else { continue }
            guard input[field] == nil else {
                throw BastionError(.usage, "--\(option.replacing("_", with: "-")) and --\(field) cannot be combined.")
            }
            result.removeMember(option)
            result.setMember(field, .string(try text(of: path)))
        }
        guard result["rules"] != nil else { throw BastionError(.usage, "Missing option '--file FILE'.") }
        return result
    }

    private static func text(of path: String) throws(BastionError) -> String {
        let bytes: [UInt8] = try bytes(of: path)
        guard bytes.count <= AccessText.maximumBytes else {
            throw BastionError(.invalidData, "\"\(path)\" is larger than \(AccessText.maximumBytes) bytes")
        }
        guard let text = String(validating: bytes, as: UTF8.self) else { throw BastionError(.invalidData, "\"\(path)\" is not UTF-8 text") }
        return text
    }

    /// At most one byte more than allowed, so that an endless file ends too.
    private static func bytes(of path: String) throws(BastionError) -> [UInt8] {
        do { return try Files.bytes(of: path == "-" ? "/dev/stdin" : path, limit: AccessText.maximumBytes + 1) } catch {
            throw BastionError(error.number == ENOENT ? .notFound : .io, "could not read \"\(path)\"", detail: error.text)
        }
    }
}
