import ClusterModel
import ConfigFiles
import Host
import Operations

/// `backup setup`: pgBackRest on every data node, archiving, the first backup and a drill. It keeps no journal, because every
/// step looks at what is there.
package struct BackupSetup {
    /// Limit: for the rolling restart.
    private static let restartTimeout: Duration = .seconds(3_600)

    package let input: BackupSetupInput
    let commands: BackupCommands
    /// Runs `backup drill` with this input.
    let runDrill: (JSONValue) async throws(BastionError) -> OperationResult

    package init(
        input: BackupSetupInput, commands: BackupCommands, runDrill: @escaping (JSONValue) async throws(BastionError) -> OperationResult
    ) {
        (self.input, self.commands, self.runDrill) = (input, commands, runDrill)
    }

    package func rehearse() async throws(BastionError) -> OperationRehearsal {
        let plan = try await BackupSetupPlan(input: input, commands: commands)
        let output = BackupSetupOutput(stanza: plan.configuration.stanza, steps: plan.steps)
        return OperationRehearsal(try OperationResult(output), name: plan.site.cluster.name)
    }

    package func run() async throws(BastionError) -> OperationResult {
        let plan = try await BackupSetupPlan(input: input, commands: commands)
        var output = BackupSetupOutput(stanza: plan.configuration.stanza, steps: [])
        output.warnings += plan.warnings
        do throws(BastionError) {
            output.steps += try await saveKit(plan)
            output.steps += try await configure(plan)
            output.steps += plan.expiries
            output.steps += try await enableArchiving(plan)
            let backup = try await backUpData(plan)
            output.dataBackup = backup
            output.steps.append("every data node archives to the repository and sees \(backup.text)")
            try await backUpStateAndDrill(plan, into: &output)
        } catch {
            var failure = error
            failure.hint = "\(error.hint ?? "correct the cause"); then repeat `pgbastion backup setup`, which skips what is done"
            throw failure
        }
        let copies: String = plan.kit.locations.filter { !plan.site.backup.copyTo.contains($0) }
            .map { " --copy-to \(ShellWord.quoted($0).replacing("%", with: #"\%"#))" }.joined()
        let schedule = ShellWord.quoted("30 1 * * * root \(HostProcess.ownProgram) backup -q --lock-wait 5m\(copies)")
        output.next = ["on every data node: echo \(schedule) >/etc/cron.d/pgbastion-data"]
        return try OperationResult(output)
    }

    /// Safety: nothing is encrypted with a key or passphrase before the kit that holds it was read back.
    private func saveKit(_ plan: BackupSetupPlan) async throws(BastionError) -> [String] {
        var done: [String] = []
        if let (kit, destination) = plan.kit.saving {
            try await destination.save(kit)
            done.append("saved the recovery kit in \(destination.text); `pgbastion restore --bootstrap --kit FILE` restores from it")
            done += kit.otherNeeds.map { "besides the kit, a restore needs \($0)" }
        }
        for node in plan.keyHolders where plan.kit.key != nil { try await plan.installKey(on: node) }
        return done
    }

    /// Safety: no node's configuration changes before every node has read the stanza with the new one.
    private func configure(_ plan: BackupSetupPlan) async throws(BastionError) -> [String] {
        commands.note("preparing \(plan.repositoryText)")
        for node in plan.nodes { try await plan.perform(.stage, on: node) }
        try await plan.perform(.createStanza, on: try await primary(plan))
        for node in plan.nodes {
            do throws(BastionError) { try await plan.perform(.verify, on: node) } catch {
                var failure = error
                failure.hint = "every data node must reach the same repository: a directory must be on shared storage"
                throw failure
            }
        }
        var done = [plan.repositoryText]
        for node in plan.nodes { if let note = try await plan.perform(.activate, on: node).note { done.append("on \(node): \(note)") } }
        return done
    }

    private func enableArchiving(_ plan: BackupSetupPlan) async throws(BastionError) -> [String] {
        let (assignments, restarts) = (plan.archiving.assignments, plan.archiving.restarts)
        if !assignments.isEmpty {
            let settings: JSONValue = ["settings": .array(assignments.map { .string($0) })]
            _ = try await change("pgconfig.set", input: settings, overrides: ["pgconfig.allowed"], timeout: .seconds(60))
        }
        let done = assignments.map { "set \($0)" }
        guard !restarts.isEmpty else { return done }
        try await plan.connection.retrying { () async throws(BastionError) in
            let pending = try await plan.connection.invoke("pgconfig.get")["pending_restart"]?.elements ?? []
            let ready = pending.filter { $0["setting"] == "archive_mode" }.compactMap { $0["node"]?.string }
            if let node = restarts.first(where: { !ready.contains($0.rawValue) }) { throw Self.notArchiving(node, code: .busy) }
        }
        let progress = ElapsedTimeNotes.start("restarting PostgreSQL to change archive_mode", note: commands.note)
        defer { progress.cancel() }
        let answer = try await change("node.restart", input: ["pending": .bool(true)], timeout: Self.restartTimeout)
        return done + [answer["summary"]?.string].compactMap(\.self)
    }

    private func backUpData(_ plan: BackupSetupPlan) async throws(BastionError) -> DataBackup {
        let primary = try await primary(plan)
        let progress = ElapsedTimeNotes.start("checking the archive and backing up the data on \(primary)", note: commands.note)
        defer { progress.cancel() }
        guard let backup = try await plan.perform(.backUp, on: primary).newestBackup else {
            throw BastionError(.failed, "\(primary) reported no backup")
        }
        for node in plan.nodes {
            let reply = try await plan.perform(.confirm, on: node)
            guard ArchivingChange.archives(reply.settings, to: plan.configuration.stanza) else { throw Self.notArchiving(node) }
            guard let seen = reply.newestBackup, seen.startedAt >= backup.startedAt else {
                throw BastionError(.failed, "\(node) does not see backup \(backup.label)", hint: "give all data nodes the same repository")
            }
        }
        return backup
    }

    private func backUpStateAndDrill(_ plan: BackupSetupPlan, into output: inout BackupSetupOutput) async throws(BastionError) {
        var (options, commands) = (BackupInput(), commands)
        // The data backup has just been taken, which the daemons may not have seen yet.
        commands.warnOperator = nil
        (options.copyTo, options.splay) = (plan.kit.locations, DurationValue(.zero))
        let state = try JSONText.decode(BackupCreateOutput.self, from: try await commands.create(options, dryRun: false).data)
        output.steps.append(
            "state backup \(state.id ?? "-") in \(([state.path].compactMap(\.self) + state.copies).joined(separator: ", "))")
        output.warnings += state.warnings
        if state.copies.isEmpty { output.warnings.append("the state backup is only on this machine: add --copy-to, or set backup.copy_to") }
        guard input.noDrill != true else { return output.warnings.append("no restore was tested: run `pgbastion backup drill --data`") }
        let drill = try await runDrill(
            [
                "archive": .optional(state.path), "method": .string("pgbackrest:\(plan.configuration.stanza)"),
                "temp": .optional(input.temp), "identity": .optional(input.identity),
            ])
        guard drill.exitStatus == 0 else { throw BastionError(.failed, "the drill failed", detail: drill.text) }
        output.steps.append(drill.text)
    }

    private func primary(_ plan: BackupSetupPlan) async throws(BastionError) -> NodeName {
        try await plan.connection.servingPrimary(seenFrom: plan.site).name
    }

    private func change(_ operation: String, input: JSONValue, overrides: [String] = [], timeout: Duration) async throws(BastionError)
        -> JSONValue
    {
        var call = OperationCall(
            operation: operation, input: input, requestID: .random("backup-"), waitLimit: timeout, timeout: timeout + .seconds(10),
            reason: "backup setup", overrides: overrides)
        (call.runID, call.fencing) = (commands.lock?.runID, commands.lock?.fencing)
        return try await commands.connect().invoke(call).get()
    }

    private static func notArchiving(_ node: NodeName, code: ErrorCode = .failed) -> BastionError {
        BastionError(
            code, "\(node) has not taken the archive settings",
            hint: "see `pgbastion pgconfig diff` for a local setting that overrides them")
    }
}
