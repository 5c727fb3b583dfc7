import NIOCore
import NIOPosix
import Testing
import Waiting

@testable import Secrecy

/// The handler on real sockets: what only the system can show.
@Suite(.serialized) struct SocketTests {
    let files: TestAuthority

    init() throws { files = try TestAuthority.shared.get() }

    @Test func `a side that ended its output still gets the whole answer`() async throws {
        try await withConnection(halfClosure: true) { client, server in
            try await client.channel.writeAndFlush(ByteBuffer(string: "question"))
            try await client.channel.close(mode: .output)
            #expect(await Eventually.holds { server.witness.notes.inputEnds == 1 })
            #expect(server.witness.notes.bytes == Array("question".utf8))
            try await server.channel.writeAndFlush(ByteBuffer(bytes: [UInt8](repeating: 9, count: 3_000_001)))
            server.channel.close(promise: nil)
            #expect(await Eventually.holds { client.witness.notes.isInactive && server.witness.notes.isInactive })
            #expect(client.witness.notes.bytes.count == 3_000_001)
            #expect(client.witness.notes.errors.isEmpty && server.witness.notes.errors.isEmpty)
        }
    }

    @Test func `who writes is told when the other side reads nothing`() async throws {
        try await withConnection { client, server in
            // A server that stops reading during the handshake would leave all writes in the TLS handler, not in the channel.
            try await client.channel.writeAndFlush(ByteBuffer(bytes: [9]))
            #expect(await Eventually.holds { server.witness.notes.bytes.count == 1 })
            try await server.channel.setOption(.autoRead, value: false).get()
            let piece = ByteBuffer(bytes: [UInt8](repeating: 9, count: 100_000))
            var written = 0
            while client.channel.isWritable, written < 100_000_000 {
                client.channel.writeAndFlush(piece, promise: nil)
                // Behind the write, so that the channel has counted it.
                try await client.channel.eventLoop.submit {}.get()
                written += piece.readableBytes
            }
            #expect(written < 100_000_000, "the channel never said that it is full")
            let total = written + 1
            try await server.channel.setOption(.autoRead, value: true).get()
            #expect(await Eventually.holds { server.witness.notes.bytes.count == total })
            #expect(await Eventually.holds { client.channel.isWritable })
        }
    }

    @Test func `who asks for bytes once gets them, however many reads the handshake needs`() async throws {
        try await withConnection(autoRead: false) { client, server in
            server.channel.read()
            try await client.channel.writeAndFlush(ByteBuffer(bytes: [1, 2, 3]))
            #expect(await Eventually.holds { server.witness.notes.bytes == [1, 2, 3] })
        }
    }

    @Test func `a socket that ends in the middle is an error, with and without half-closure`() async throws {
        for halfClosure in [true, false] {
            try await withConnection(halfClosure: halfClosure) { client, server in
                try await client.channel.writeAndFlush(ByteBuffer(bytes: [1, 2, 3]))
                #expect(await Eventually.holds { server.witness.notes.bytes.count == 3 })
                // Past the handler, which would say goodbye.
                let below = try await client.channel.pipeline.context(handlerType: TLSHandler.self).map { UnsafeContext($0) }.get()
                client.channel.eventLoop.execute { below.context.close(promise: nil) }
                #expect(await Eventually.holds { !server.witness.notes.errors.isEmpty })
                #expect(server.witness.notes.errors == [TLSError.truncated.description])
            }
        }
    }

    // MARK: helpers

    private struct End: Sendable {
        let channel: any Channel
        let witness: Witness
    }

    /// Used on the event loop of its channel only.
    private struct UnsafeContext: @unchecked Sendable {
        let context: ChannelHandlerContext
        init(_ context: ChannelHandlerContext) { self.context = context }
    }

    private func withConnection(
        halfClosure: Bool = false, autoRead: Bool = true, _ body: (_ client: End, _ server: End) async throws -> Void
    ) async throws {
        let group = MultiThreadedEventLoopGroup.singleton
        let (clientTLS, serverTLS) = (try TLSContext.client(trust: files.trust), try TLSContext.server(files.identity("good")))
        let (clientWitness, serverWitness) = (Witness(), Witness())
        let accepted = group.next().makePromise(of: (any Channel).self)
        let listener = try await ServerBootstrap(group: group)
            .childChannelOption(.allowRemoteHalfClosure, value: halfClosure)
            .childChannelOption(.autoRead, value: autoRead)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers([TLSHandler(serverTLS), serverWitness])
                    accepted.succeed(channel)
                }
            }.bind(host: "127.0.0.1", port: 0).get()
        let port = try #require(listener.localAddress?.port)
        let client = try await ClientBootstrap(group: group)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers([TLSHandler(clientTLS, host: "127.0.0.1"), clientWitness])
                }
            }.connect(host: "127.0.0.1", port: port).get()
        let server = try await accepted.futureResult.get()
        // A write has no timeout of its own, but fails when its channel closes.
        let timeout = client.eventLoop.scheduleTask(in: .seconds(60)) { client.close(promise: nil) }
        defer { timeout.cancel() }
        do {
            // The initializer runs before the channel is registered, and NIO loses a `read()` that comes between the two.
            try #require(await Eventually.holds { server.isActive })
            try await body(End(channel: client, witness: clientWitness), End(channel: server, witness: serverWitness))
        } catch {
            Issue.record(error)
        }
        for channel in [listener, client, server] { channel.close(promise: nil) }
        for channel in [listener, client, server] { try await channel.closeFuture.get() }
    }
}
