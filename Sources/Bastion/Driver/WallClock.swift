import ClusterModel
import Glibc
import Telemetry

/// Milliseconds since 1970; display only (D9).
package func wallClockMilliseconds() -> Int64 { WallTime.now().milliseconds }

/// Blocks the calling thread; only for threads that belong to one adapter.
func pause(milliseconds: UInt32) { _ = usleep(milliseconds * 1000) }

/// Makes a directory and its parents, mode 0755 as the umask allows; an existing one is success.
func makeDirectories(_ path: String) throws(BastionError) {
    var partial = ""
    for part in path.split(separator: "/") {
        partial += "/" + part
        guard mkdir(partial, 0o755) == 0 || errno == EEXIST else {
            throw BastionError(.io, "could not create the directory \"\(partial)\"", detail: String(cString: strerror(errno)))
        }
    }
}
