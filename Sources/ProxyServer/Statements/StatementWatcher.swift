import NIOCore

/// Keeps what the server cannot tell about a session, from the statements that its client sends.
final class StatementWatcher {
    /// Limit: longer text is scanned in parts that overlap, and a longer unnamed statement is not carried.
    private static let partSize: Int = 65_536
    private static let overlap: Int = 1_024

    var scanner: SettingScanner = SettingScanner()
    /// The body of the Parse message that made the unnamed statement, which a later request may still bind.
    private(set) var unnamedStatement: [UInt8]?
    /// The client has sent something since this was last cleared.
    var hasNews: Bool = true
    private var text: [UInt8] = []
    private var isFirstPart: Bool = true

    func note(kind: UInt8, piece: UnsafeRawBufferPointer, isLast: Bool) {
        hasNews = true
        guard kind == Message.Frontend.query || kind == Message.Frontend.parse else { return }
        text.append(contentsOf: piece)
        guard isLast || text.count > Self.partSize else { return }
        scanner.scan(text)
        if kind == Message.Frontend.query {
            unnamedStatement = nil
        } else if isFirstPart, text.first == 0 {
            unnamedStatement = isLast ? text : nil
        }
        text = isLast ? [] : Array(text.suffix(Self.overlap))
        isFirstPart = isLast
    }
}
