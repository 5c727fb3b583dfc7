import Glibc

/// The defaults of `proxy.threads` and `proxy.max_sessions` on this machine.
package enum ProxyCapacity {
    /// Half of the processors, because PostgreSQL needs far more than the proxy for the same work.
    package static var threads: Int { min(16, max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN)) / 2)) }

    /// A session has two descriptors, and buffers up to 256 kB.
    package static var sessions: Int {
        var limit: rlimit = rlimit()
        let files: Int = getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 ? Int(clamping: limit.rlim_cur) : 1_024
        let memory: Int = sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE))
        return min((files - min(1_024, files / 4)) / 2, max(10_000, memory / 262_144))
    }
}
