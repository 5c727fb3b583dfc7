import Glibc

/// A thread for work that blocks in system calls, which must not hold Swift's cooperative threads.
final class DetachedThread: Sendable {
    private let body: @Sendable () -> Void

    private init(body: @escaping @Sendable () -> Void) { self.body = body }

    static func start(_ body: @escaping @Sendable () -> Void) {
        var thread: pthread_t = pthread_t()
        let entry: @convention(c) (UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? = { argument in
            if let argument { Unmanaged<DetachedThread>.fromOpaque(argument).takeRetainedValue().body() }
            return nil
        }
        let result: Int32 = pthread_create(&thread, nil, entry, Unmanaged.passRetained(DetachedThread(body: body)).toOpaque())
        precondition(result == 0, "could not start a thread: error \(result)")
        pthread_detach(thread)
    }
}
