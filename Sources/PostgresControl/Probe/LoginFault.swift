import ClusterModel

/// DE12: a failed login that is the server's own fault.
///
/// It is told by the SQLSTATE and by the source file that raised the error, because neither is translated. Not counted are a full server
/// (53300) or disk (53100), roles and access rules (class 28), a database that is missing or closed (3D000, 55000) and invalid settings
/// (22023, 42704): a restart would not help, and the next primary would do the same.
///
/// - Source: PostgreSQL source, `errcode_for_file_access` and `errcode_for_dynamic_shared_memory`.
struct LoginFault: Sendable, Hashable {
    /// These read the data directory, or the locale that a database needs.
    private static let fileSources: Set<String> = [
        "bufmgr.c", "fd.c", "md.c", "miscinit.c", "postinit.c", "relcache.c", "relmapper.c", "slru.c",
    ]

    let cause: LoginRefusal.Cause
    let reason: String
}

extension LoginFault {
    /// - Parameter failure: Of a login as superuser.
    /// - Parameter isStopping: The postmaster has been told to shut down, and older sessions still work.
    init?(failure: SQLFailure, isStopping: Bool) {
        guard let (state, message) = failure.login, let cause = Self.cause(state: state, source: failure.source, isStopping: isStopping)
        else { return nil }
        self.init(cause: cause, reason: "\(message.prefix(400)) (SQLSTATE \(state))")
    }

    /// For a login that failed without a SQLSTATE.
    ///
    /// - Parameter answersOpenSessions: Without that, silence is a hang (DE3).
    init?(answer: Knock.Answer, answersOpenSessions: Bool) {
        switch answer {
        case .accepted: return nil
        case .error: self.init(cause: .resources, reason: "the postmaster cannot fork a process")
        case .closed: self.init(cause: .resources, reason: "its process exits at once; see PostgreSQL's log")
        case .silence:
            guard answersOpenSessions else { return nil }
            self.init(cause: .resources, reason: "the postmaster does not accept the connection; see PostgreSQL's log")
        }
    }

    private static func cause(state: String, source: String?, isStopping: Bool) -> LoginRefusal.Cause? {
        if state == "57P03" { return isStopping ? .instance : nil }
        if state == "53000" || state == "53200" { return .resources }
        // Whatever the state: the error of a system call chooses it, so a full /dev/shm is "disk full".
        if source == "dsm_impl.c" { return .instance }
        // A library that a setting names.
        if source == "dfmgr.c" { return nil }
        let isInternal: Bool = state.hasPrefix("58") || state.hasPrefix("XX")
        // 42501 is also a file's permissions, and 22023 a missing PG_VERSION.
        if fileSources.contains(source ?? ""), isInternal || state == "42501" || state == "22023" { return .files }
        if state == "XX001" || state == "XX002" { return .files }
        return isInternal ? .instance : nil
    }
}
