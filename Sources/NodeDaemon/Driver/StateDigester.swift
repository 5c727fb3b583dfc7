import ClusterModel
import Dispatch
import FailoverCore
import NodeCore

/// Digests and encodes the replicated state beside the core, one after the other, when nothing more important is to be done
/// (CS6, ST6).
enum StateDigester {
    private static let queue = DispatchQueue(label: "pgbastion.digest", qos: .utility)

    /// nil: it cannot be encoded.
    static func encode(_ state: SnapshotContent, then report: @escaping @Sendable ([UInt8]?) -> Void) {
        queue.async {
            do { report(try StateCodec.encode(state)) } catch { report(nil) }
        }
    }

    static func digest(_ state: ClusterState, at index: UInt64, then report: @escaping @Sendable (StateMark) -> Void) {
        queue.async {
            do {
                report(StateMark(index: index, sha256: try StateCodec.digest(of: state)))
            } catch {
                // A state that cannot be encoded cannot be saved either: the next snapshot says so.
                return
            }
        }
    }
}
