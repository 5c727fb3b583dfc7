import NIOCore

/// One message of PostgreSQL's protocol.
///
/// - Source: PostgreSQL manual, "Message Formats".
struct Message {
    /// Type bytes that the server sends.
    enum Backend {
        static let authentication: UInt8 = UInt8(ascii: "R")
        static let keyData: UInt8 = UInt8(ascii: "K")
        static let ready: UInt8 = UInt8(ascii: "Z")
        static let commandComplete: UInt8 = UInt8(ascii: "C")
        static let error: UInt8 = UInt8(ascii: "E")
        static let notification: UInt8 = UInt8(ascii: "A")
        static let notice: UInt8 = UInt8(ascii: "N")
        static let parameterStatus: UInt8 = UInt8(ascii: "S")
        static let dataRow: UInt8 = UInt8(ascii: "D")
        static let parameterDescription: UInt8 = UInt8(ascii: "t")
        static let rowDescription: UInt8 = UInt8(ascii: "T")
        static let copyData: UInt8 = UInt8(ascii: "d")
        static let copyIn: UInt8 = UInt8(ascii: "G")
        static let copyBoth: UInt8 = UInt8(ascii: "W")
    }

    /// Type bytes that the client sends.
    enum Frontend {
        static let query: UInt8 = UInt8(ascii: "Q")
        static let parse: UInt8 = UInt8(ascii: "P")
        static let bind: UInt8 = UInt8(ascii: "B")
        static let execute: UInt8 = UInt8(ascii: "E")
        static let close: UInt8 = UInt8(ascii: "C")
        static let describe: UInt8 = UInt8(ascii: "D")
        static let flush: UInt8 = UInt8(ascii: "H")
        static let sync: UInt8 = UInt8(ascii: "S")
        static let functionCall: UInt8 = UInt8(ascii: "F")
        static let terminate: UInt8 = UInt8(ascii: "X")
        static let password: UInt8 = UInt8(ascii: "p")
        static let copyData: UInt8 = UInt8(ascii: "d")
        static let copyDone: UInt8 = UInt8(ascii: "c")
        static let copyFail: UInt8 = UInt8(ascii: "f")
    }

    /// The codes of an authentication request.
    enum Authentication {
        static let ok: Int32 = 0
        static let md5: Int32 = 5
        static let sasl: Int32 = 10
        static let saslContinue: Int32 = 11
        static let saslFinal: Int32 = 12
    }

    enum Parsed {
        case incomplete
        case complete(Message)
        case invalidLength
    }

    var kind: UInt8
    var body: ByteBuffer

    init(kind: UInt8, body: ByteBuffer = ByteBuffer()) {
        self.kind = kind
        self.body = body
    }

    init(kind: UInt8, fill: (inout ByteBuffer) -> Void) {
        self.init(kind: kind)
        fill(&body)
    }

    static func authentication(_ code: Int32, data: [UInt8] = []) -> Message {
        Message(kind: Backend.authentication) {
            $0.writeInteger(code)
            $0.writeBytes(data)
        }
    }

    static func password(_ data: [UInt8]) -> Message { Message(kind: Frontend.password, body: ByteBuffer(bytes: data)) }

    /// The first message of `bytes`, which must not be longer than `limit`.
    static func parse(_ bytes: ByteBuffer, limit: Int) -> Parsed {
        var bytes: ByteBuffer = bytes
        guard let kind = bytes.readInteger(as: UInt8.self), let length = bytes.readInteger(as: UInt32.self) else { return .incomplete }
        guard length >= 4, Int(length) < limit else { return .invalidLength }
        return bytes.readSlice(length: Int(length) - 4).map { .complete(Message(kind: kind, body: $0)) } ?? .incomplete
    }

    /// Whether `bytes` begin with the error of a server that shuts down.
    static func isShutdown(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard bytes.first == Backend.error, case .complete(let error) = parse(ByteBuffer(bytes: bytes), limit: bytes.count)
        else { return false }
        return error.errorField("C") == ProxyRefusal.SQLState.adminShutdown.rawValue
    }

    var encodedLength: Int { body.readableBytes + 5 }
    var bytes: [UInt8] { body.withUnsafeReadableBytes { Array($0) } }

    /// nil unless this is an authentication request.
    var authenticationCode: Int32? { kind == Backend.authentication ? body.getInteger(at: body.readerIndex) : nil }
    var authenticationData: [UInt8] { body.withUnsafeReadableBytes { Array(UnsafeRawBufferPointer(rebasing: $0.dropFirst(4))) } }

    /// A field of an ErrorResponse, such as "C" for the SQLSTATE.
    func errorField(_ code: Unicode.Scalar) -> String? {
        guard kind == Backend.error else { return nil }
        let field: ByteBufferView? = body.readableBytesView.split(separator: 0).first { $0.first == UInt8(ascii: code) }
        return field.map { String(decoding: $0.dropFirst(), as: UTF8.self) }
    }

    /// The values of a DataRow, with nil for NULL.
    var columns: [[UInt8]?] {
        var rest: ByteBuffer = body
        return rest.readValues()
    }
}

extension ByteBuffer {
    init(messages: [Message]) {
        self.init()
        for message in messages { writeMessage(message) }
    }

    /// A count and as many values, as in DataRow and Bind; fewer if the bytes end too soon.
    mutating func readValues() -> [[UInt8]?] {
        var values: [[UInt8]?] = []
        for _ in 0..<(readInteger(as: UInt16.self) ?? 0) {
            guard let length = readInteger(as: Int32.self), length <= readableBytes else { break }
            values.append(length < 0 ? nil : readBytes(length: Int(length)))
        }
        return values
    }

    mutating func writeMessage(_ message: Message) {
        writeInteger(message.kind)
        writeInteger(UInt32(message.body.readableBytes + 4))
        writeImmutableBuffer(message.body)
    }
}
