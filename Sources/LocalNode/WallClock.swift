import ClusterModel
import Glibc
import Host

/// Milliseconds since 1970; display only (D9).
package func wallClockMilliseconds() -> Int64 { WallTime.now.milliseconds }

/// Blocks the calling thread; only for threads that belong to one adapter.
package func pause(milliseconds: UInt32) { _ = usleep(milliseconds * 1000) }
