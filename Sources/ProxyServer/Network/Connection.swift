import CLinux
import Glibc
import NIOCore
import Secrecy

/// A non-blocking TCP socket, optionally with TLS. It stays alive until `close`.
///
/// Input goes to `sink` if there is one, and otherwise collects in `inbox`. Output is written at once; only what the kernel does not
/// take is copied.
final class Connection: Watcher {
    enum Event {
        /// `inbox` has grown, or the TLS handshake has finished.
        case input
        /// Output that had to wait has been sent.
        case drained
        /// Nothing more will arrive. `isBroken` tells an error from an orderly end.
        case inputEnded
        case outputFailed
    }

    let descriptor: Int32
    var onEvent: ((Event) -> Void)?
    var sink: ((UnsafeRawBufferPointer) -> Void)? { didSet { updateInterest() } }
    /// PX7: set while the other side of the session has a backlog.
    var isThrottled: Bool = false { didSet { updateInterest() } }
    /// Limit: reading stops while `inbox` holds this much.
    var inboxLimit: Int = ProxyLoop.readSize { didSet { updateInterest() } }
    private(set) var inbox: ByteBuffer = ByteBuffer()
    private(set) var tls: TLSSession?
    private(set) var isHandshaking: Bool = false
    private(set) var hasInputEnded: Bool = false
    private(set) var isBroken: Bool = false

    private let loop: ProxyLoop
    private var backlog: ByteBuffer?
    private var interest: UInt32 = 0
    private var isOutputEnding: Bool = false
    private var isClosed: Bool = false

    init(descriptor: Int32, loop: ProxyLoop) {
        self.descriptor = descriptor
        self.loop = loop
        super.init()
        _ = Unmanaged.passRetained(self)
        updateInterest()
    }

    var hasBacklog: Bool { backlog != nil }
    var bufferedBytes: Int { max(backlog?.readableBytes ?? 0, inbox.readableBytes) }

    override func handle(events: UInt32) {
        if backlog != nil, events & ~PGB_EPOLLIN != 0 { sendBacklog() }
        if interest & PGB_EPOLLIN != 0, events & ~PGB_EPOLLOUT != 0 { receive() }
    }

    // MARK: Input

    /// Removes the first `count` bytes from `inbox`, or all of them.
    @discardableResult
    func consume(_ count: Int? = nil) -> ByteBuffer {
        let bytes: ByteBuffer = inbox.readSlice(length: count ?? inbox.readableBytes) ?? ByteBuffer()
        if inbox.readableBytes == 0 { inbox = ByteBuffer() }
        updateInterest()
        return bytes
    }

    /// The only event that follows is the end of the TCP connection, which comes later than that of TLS. Nothing may be written any more.
    func discardInput() {
        tls = nil
        sink = { _ in }
    }

    private func receive() {
        let count: Int = recv(descriptor, loop.readBuffer, ProxyLoop.readSize, 0)
        guard count > 0 else {
            if count == 0 || (errno != EAGAIN && errno != EINTR) { endInput(isBroken: count < 0) }
            return
        }
        let bytes: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: loop.readBuffer, count: count)
        if let tls { decrypt(bytes, with: tls) } else { deliver(bytes) }
    }

    private func deliver(_ bytes: UnsafeRawBufferPointer) {
        if let sink { return sink(bytes) }
        collect(bytes)
        onEvent?(.input)
    }

    /// Appends to `inbox`; a sink calls it for bytes that it cannot take now.
    func collect(_ bytes: UnsafeRawBufferPointer) {
        if inbox.readerIndex > ProxyLoop.readSize { inbox.discardReadBytes() }
        inbox.writeBytes(bytes)
        updateInterest()
    }

    private func endInput(isBroken: Bool) {
        guard !isClosed, !hasInputEnded else { return }
        hasInputEnded = true
        self.isBroken = isBroken
        updateInterest()
        onEvent?(.inputEnded)
    }

    // MARK: TLS

    /// Begins the handshake with whatever `inbox` holds. Events follow after this call has returned.
    func startTLS(_ session: TLSSession) {
        tls = session
        isHandshaking = true
        let first: ByteBuffer = consume()
        loop.later { if !self.isClosed { first.withUnsafeReadableBytes { self.decrypt($0, with: session) } } }
    }

    private func decrypt(_ bytes: UnsafeRawBufferPointer, with tls: TLSSession) {
        let wasHandshaking: Bool = isHandshaking
        var outcome: TLSSession.Outcome = .needsMore
        var offset: Int = 0
        loop.decrypted.clear()
        repeat {
            let end: Int = min(bytes.count, offset + TLSSession.recordBytes)
            tls.take(UnsafeRawBufferPointer(rebasing: bytes[offset..<end]))
            offset = end
            if isHandshaking {
                outcome = tls.shakeHands()
                if case .done = outcome { isHandshaking = false }
            }
            if !isHandshaking { outcome = tls.decrypt(into: &loop.decrypted) }
        } while offset < bytes.count && !outcome.isFinal
        sendEncrypted { tls.collect(into: &$0) }
        if loop.decrypted.readableBytes > 0 || wasHandshaking != isHandshaking { loop.decrypted.withUnsafeReadableBytes { deliver($0) } }
        if case .failed = outcome { endInput(isBroken: true) } else if outcome.isFinal { endInput(isBroken: false) }
    }

    private func sendEncrypted(_ fill: (inout ByteBuffer) -> Void) {
        loop.encrypted.clear()
        fill(&loop.encrypted)
        loop.encrypted.withUnsafeReadableBytes { send($0) }
    }

    // MARK: Output

    func write(_ bytes: ByteBuffer) { bytes.withUnsafeReadableBytes { write($0) } }

    func write(_ bytes: UnsafeRawBufferPointer) {
        guard !isOutputEnding, !isHandshaking else { return }
        guard let tls else { return send(bytes) }
        sendEncrypted { output in
            do throws(TLSError) { try tls.encrypt(bytes, into: &output) } catch { failOutput() }
        }
    }

    private func send(_ bytes: UnsafeRawBufferPointer) {
        guard !bytes.isEmpty, !isOutputEnding else { return }
        guard backlog == nil else {
            backlog?.writeBytes(bytes)
            return
        }
        guard let sent = sendNow(bytes), sent < bytes.count else { return }
        backlog = ByteBuffer(bytes: UnsafeRawBufferPointer(rebasing: bytes[sent...]))
        updateInterest()
    }

    /// - Returns: The bytes that the kernel took; nil after an error.
    private func sendNow(_ bytes: UnsafeRawBufferPointer) -> Int? {
        let count: Int = Glibc.send(descriptor, bytes.baseAddress, bytes.count, Int32(MSG_NOSIGNAL))
        if count >= 0 || errno == EAGAIN || errno == EINTR { return max(0, count) }
        failOutput()
        return nil
    }

    private func sendBacklog() {
        guard let waiting = backlog, let sent = waiting.withUnsafeReadableBytes({ sendNow($0) }) else { return }
        backlog?.moveReaderIndex(forwardBy: sent)
        guard sent == waiting.readableBytes else { return }
        backlog = nil
        if isOutputEnding { shutdown(descriptor, Int32(SHUT_WR)) }
        updateInterest()
        onEvent?(.drained)
    }

    /// Input goes on, because the peer's last message may say why it has gone.
    private func failOutput() {
        isOutputEnding = true
        backlog = nil
        updateInterest()
        loop.later { self.onEvent?(.outputFailed) }
    }

    /// Closes the sending direction after everything written before.
    func endOutput() {
        guard !isOutputEnding else { return }
        sendCloseNotify()
        isOutputEnding = true
        if backlog == nil { shutdown(descriptor, Int32(SHUT_WR)) }
    }

    private func sendCloseNotify() {
        guard let tls, !isHandshaking, !isBroken, !isOutputEnding else { return }
        tls.sayGoodbye()
        sendEncrypted { tls.collect(into: &$0) }
    }

    /// No event follows, and a backlog is dropped.
    ///
    /// - Parameter resets: Send a reset, so that the peer learns of it at once and nothing lingers.
    func close(resets: Bool = false) {
        guard !isClosed else { return }
        if resets { SocketOptions.resetOnClose(descriptor) } else if !hasInputEnded { sendCloseNotify() }
        (isClosed, isOutputEnding, interest, backlog) = (true, true, 0, nil)
        (onEvent, sink) = (nil, nil)
        Glibc.close(descriptor)
        // The present batch may hold another event for this connection.
        loop.later { Unmanaged.passUnretained(self).release() }
    }

    private func updateInterest() {
        guard !isClosed else { return }
        let reads: Bool = !hasInputEnded && !isThrottled && (sink != nil || inbox.readableBytes < inboxLimit)
        let wanted: UInt32 = (reads ? PGB_EPOLLIN : 0) | (backlog == nil ? 0 : PGB_EPOLLOUT)
        guard wanted != interest else { return }
        guard loop.watch(descriptor, from: interest, to: wanted, watcher: self) else {
            return loop.later { self.endInput(isBroken: true) }
        }
        interest = wanted
    }
}
