import Glibc
import NIOCore
import NIOPosix
import NodeDaemon
import Testing

@Suite(.timeLimit(.minutes(5))) struct FairTaskRunnerTests {
    /// Each task queues the next, until a message has been read. Used on one event loop.
    private final class BusyReader: ChannelInboundHandler, @unchecked Sendable {
        typealias InboundIn = ByteBuffer
        private var hasRead = false

        func channelRead(context: ChannelHandlerContext, data: NIOAny) { hasRead = true }

        func work(on runner: FairTaskRunner, count: Int = 0, total: EventLoopPromise<Int>) {
            guard !hasRead, count < 1000 else { return total.succeed(count) }
            runner.execute { self.work(on: runner, count: count + 1, total: total) }
        }
    }

    @Test(arguments: [true, false]) func `only a started runner lets the loop read while its tasks never end`(isStarted: Bool) async throws
    {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let (runner, reader) = (FairTaskRunner(loop: loop, timeSlice: .nanoseconds(1)), BusyReader())
        var ends: [Int32] = [-1, -1]
        try #require(pipe(&ends) == 0)
        let writer = ends[1]
        defer { close(writer) }
        let channel = try await NIOPipeBootstrap(group: loop).channelInitializer { $0.pipeline.addHandler(reader) }
            .takingOwnershipOfDescriptor(input: ends[0]).get()
        if isStarted { try await loop.flatSubmit { runner.start() }.get() }
        let total = loop.makePromise(of: Int.self)
        loop.execute {
            _ = write(writer, "x", 1)
            reader.work(on: runner, total: total)
        }
        let count = try await total.futureResult.get()
        #expect(isStarted ? count < 1000 : count == 1000)
        loop.execute { runner.stop() }
        try await channel.close()
    }

    @Test func `a deferred task still runs when the runner stops`() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let runner = FairTaskRunner(loop: loop, timeSlice: .zero)
        try await loop.flatSubmit { runner.start() }.get()
        let first = loop.makePromise(of: String.self)
        let last = loop.makePromise(of: Void.self)
        loop.execute {
            runner.execute {
                first.succeed("task")
                last.succeed()
            }
            loop.execute {
                first.succeed("stop")
                runner.stop()
            }
        }
        try await last.futureResult.get()
        #expect(try await first.futureResult.get() == "stop")
    }
}
