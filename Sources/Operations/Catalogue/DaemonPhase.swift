/// Where the daemon that answers is in its life cycle.
package enum DaemonPhase: Sendable {
    /// It has not reported readiness yet. Its view may be that of an old Raft snapshot.
    case starting
    case ready
    /// It was told to stop or restart, though its view still shows it as healthy.
    case stopping
}
