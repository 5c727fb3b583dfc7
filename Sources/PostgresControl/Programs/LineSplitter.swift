/// Cuts a program's output into lines, one buffer at a time. `Subprocess` has a splitter too, but it awaits every single byte.
struct LineSplitter {
    private let maximumLineBytes: Int
    private var pending: [UInt8] = []

    /// - Parameter maximumLineBytes: The rest of a longer line is dropped.
    init(maximumLineBytes: Int) { self.maximumLineBytes = maximumLineBytes }

    /// The lines that end in `bytes`, without empty ones. A carriage return ends a line too, because progress reports use it.
    mutating func lines(endingIn bytes: UnsafeRawBufferPointer) -> [String] {
        var lines: [String] = []
        var rest = bytes[...]
        while let end = rest.firstIndex(where: { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }) {
            append(rest[..<end])
            if let line = takeLine() { lines.append(line) }
            rest = rest[(end + 1)...]
        }
        append(rest)
        return lines
    }

    /// What has come since the last line ended; nil if nothing has.
    mutating func takeLine() -> String? {
        defer { pending.removeAll(keepingCapacity: true) }
        return pending.isEmpty ? nil : String(decoding: pending, as: UTF8.self)
    }

    private mutating func append(_ bytes: Slice<UnsafeRawBufferPointer>) {
        pending += UnsafeRawBufferPointer(rebasing: bytes.prefix(maximumLineBytes - pending.count))
    }
}
