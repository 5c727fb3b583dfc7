import CLinux
import Glibc
import NIOCore
import NIOPosix

/// Runs tasks on an event loop without starving its sockets.
///
/// NIO polls sockets only when its task queue is empty. When CPU time is scarce, new tasks can keep the queue filled for longer than a
/// lease, while the grants wait unread. After each time slice, tasks therefore wait for a byte from a pipe, which only a poll delivers.
///
/// - Safety: Everything but `init` runs on `loop`.
package final class FairTaskRunner: ChannelInboundHandler, @unchecked Sendable {
    package typealias InboundIn = ByteBuffer

    private let loop: any EventLoop
    private let timeSlice: TimeAmount
    private var pipe: (reader: any Channel, writer: Int32)?
    private var used: TimeAmount = .zero
    private var deferred: [@Sendable () -> Void] = []

    package init(loop: any EventLoop, timeSlice: TimeAmount = .milliseconds(10)) {
        self.loop = loop
        self.timeSlice = timeSlice
    }

    /// Until this succeeds, and after `stop()`, no task is deferred.
    package func start() -> EventLoopFuture<Void> {
        var ends: [Int32] = [-1, -1]
        guard pgb_pipe(&ends) == 0 else { return loop.makeFailedFuture(IOError(errnoCode: errno, reason: "pipe")) }
        let writer = ends[1]
        return NIOPipeBootstrap(group: loop)
            .channelInitializer { $0.pipeline.addHandler(self) }
            .takingOwnershipOfDescriptor(input: ends[0])
            .map { self.pipe = ($0, writer) }
    }

    package func stop() {
        guard let (reader, writer) = pipe else { return }
        pipe = nil
        reader.close(promise: nil)
        Glibc.close(writer)
        resume()
    }

    package func execute(_ task: @escaping @Sendable () -> Void) {
        loop.execute { [self] in
            if used >= timeSlice, !deferred.isEmpty || requestPoll() { return deferred.append(task) }
            let start = NIODeadline.now()
            task()
            used += .now() - start
        }
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) { resume() }

    private func requestPoll() -> Bool {
        guard let pipe, pipe.reader.isActive else { return false }
        return Glibc.write(pipe.writer, [UInt8.zero], 1) == 1
    }

    private func resume() {
        used = .zero
        for task in exchange(&deferred, with: []) { execute(task) }
    }
}
