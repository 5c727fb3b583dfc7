import Glibc
import NIOCore
import NIOPosix
import Testing

/// An answer of the kernel that the event loops take for impossible.
@Suite struct LostRouteTests {
    /// A null route to the peer answers a read with EINVAL. So does a stream socket that was never connected, without any route.
    @Test func `a read that is answered with EINVAL ends the session, not the program`() async throws {
        let descriptor = socket(AF_UNIX, CInt(SOCK_STREAM.rawValue), 0)
        var byte: UInt8 = 0
        let count = read(descriptor, &byte, 1)
        let code = errno
        // Required: with another answer the event loop below would end all tests.
        try #require(count == -1 && code == ECONNRESET)
        let channel = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .withConnectedSocket(descriptor).get()
        try await channel.closeFuture.get()
    }

    /// The answer of what is no stream socket stays: there EINVAL is a mistake of the caller.
    @Test func `EINVAL of other descriptors stays as it is`() throws {
        let descriptor = inotify_init1(0)
        defer { close(descriptor) }
        inotify_add_watch(descriptor, "/", UInt32(IN_OPEN))
        close(open("/", O_RDONLY))
        var byte: UInt8 = 0
        let count = read(descriptor, &byte, 1)  // too short for an event
        let code = errno
        #expect(count == -1 && code == EINVAL)
    }
}
