/// - Source: proc(5), `/proc/self/mountinfo`: the fifth field is the mount point, with blanks as octal numbers.
package enum MountPoints {
    /// Also true of a directory that is bound onto another one of the same file system.
    package static func isPoint(_ path: String) -> Bool {
        let points = all()
        guard points.isEmpty else { return points.contains(path) }
        guard let own = FileStatus(of: path), let above = FileStatus(of: path + "/..") else { return false }
        return own.device != above.device
    }

    /// The directory itself, and those below it.
    package static func all(within path: String) -> [String] { all().filter { $0 == path || $0.hasPrefix(path + "/") } }

    /// Empty without `/proc`.
    package static func all() -> [String] { read(Files.text(of: "/proc/self/mountinfo") ?? "") }

    static func read(_ text: String) -> [String] {
        Array(text.utf8).split(separator: UInt8(ascii: "\n")).compactMap { line in
            line.split(separator: UInt8(ascii: " ")).dropFirst(4).first.map(unescaped)
        }
    }

    private static func unescaped(_ field: ArraySlice<UInt8>) -> String {
        var bytes: [UInt8] = []
        var rest = field
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "\\"), rest.count >= 3, let code = UInt8(String(decoding: rest.prefix(3), as: UTF8.self), radix: 8) {
                bytes.append(code)
                rest = rest.dropFirst(3)
            } else {
                bytes.append(byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
