import ClusterModel

/// What our parts in the operator's files depend on. While it is the same nobody has to read them.
struct KeptConfiguration: Sendable, Hashable {
    let files: [String]
    private let stamps: [FileStamp?]
    private let members: [String]
    private let enforcesTLS: Bool?

    init(of files: [String], _ worker: isolated ServerWorker) {
        self.files = files
        stamps = files.map { FileStamp($0) }
        members = worker.members
        enforcesTLS = worker.enforcesTLS
    }
}

extension ServerWorker {
    /// AG20, for the slots of members only: other slots are never touched (D54).
    func ensureSlots(keep: [String], drop: [String]) async throws(BastionError) {
        let table = try await query(
            """
            SELECT slot_name, slot_type, active, wal_status, restart_lsn IS NULL, xmin IS NOT NULL,
              pg_is_in_recovery() FROM pg_replication_slots
            """, "list the replication slots")
        let existing = Dictionary(table.rows.map { ($0[0] ?? "", $0) }) { first, _ in first }
        let recovery = try await query("SELECT pg_is_in_recovery()", "ask for the server's role").value == "t"
        for name in drop where existing[name]?[1] == "physical" { try await SlotDropper(session: session).drop(name) }
        for name in keep {
            var isThere = false
            if let slot = existing[name] {
                guard slot[1] == "physical" else {
                    throw BastionError(.failed, "cannot use slot \"\(name)\": it is a logical slot")
                }
                // One that never kept WAL cannot be advanced either. D55: on a replica nobody is connected who could own the xmin
                // of an unused slot.
                let isUseless = slot[3] == "lost" || slot[4] == "t" || (recovery && slot[5] == "t")
                isThere = !(isUseless && slot[2] == "f")
                if !isThere { try await dropSlot(name) }
            }
            if !isThere {
                try await query(
                    "SELECT pg_create_physical_replication_slot(\(ServerWorker.literal(name)), true)",
                    "make slot \"\(name)\"")
            }
        }
        try await keepConfiguration()
    }

    /// Configuration management may write the operator's files anew at any time, without our parts: the line that includes the
    /// settings, and the rules by which members connect.
    private func keepConfiguration() async throws(BastionError) {
        if let kept, kept == KeptConfiguration(of: kept.files, self) { return }
        let layout = try layout()
        let files = [layout.configFile, layout.hbaFile, layout.identFile]
        let before = files.map { FileStamp($0) }
        try configuration(layout).apply()
        if files.map({ FileStamp($0) }) != before { try await query("SELECT pg_reload_conf()", "reload the configuration") }
        // Which files count is said by two others.
        kept = KeptConfiguration(of: files + [input.adoptedFile, input.dataDirectory + "/postmaster.opts"], self)
    }

    private func dropSlot(_ name: String) async throws(BastionError) {
        try await query(
            "SELECT pg_drop_replication_slot(\(ServerWorker.literal(name)))", "drop slot \"\(name)\"")
    }
}
