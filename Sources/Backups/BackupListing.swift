import ClusterModel
import ConfigFiles
import Host
import LocalNode
import Operations

/// `backup list`: adds what the cluster knows to the state backups of this machine's locations.
package struct BackupListing {
    let commands: BackupCommands
    let input: BackupInput

    private var connection: BackupConnection { BackupConnection(connect: commands.connect) }

    func output() async throws(BastionError) -> BackupListOutput {
        guard input.data != true || input.local != true else { throw BastionError(.usage, "--data and --local cannot be combined") }
        var list: BackupListOutput = try await commands.list(input)
        guard input.local != true, input.dir == nil || input.data == true else { return list }
        let lookup: ArchiveLookup = try commands.lookup(input)
        let isWorkstation: Bool = list.backups.isEmpty && lookup.isOnWorkstation(searching: lookup.stores)
        let records: [BackupRecordsOperation.Output.Row]? = await records(timeout: .seconds(isWorkstation ? 10 : 2))
        if isWorkstation {
            guard let records else { throw lookup.notFound("backup", in: lookup.stores) }
            list = await storedOnNodes(records: records)
        }
        if input.dir == nil, let newest = records?.first, !list.names.contains(newest.id) {
            list.warnings.append("the newest backup, \(newest.id), is not listed here: it was made on \(newest.node)")
        }
        guard input.series == nil || input.data == true else { return list }
        do throws(BastionError) {
            list.dataBackups = try await inventory(hasDaemon: records != nil)
        } catch {
            guard input.data != true else { throw error }
            list.warnings.append("the data backups are not listed: \(error.oneLine); `pgbastion backup list --data` tries longer")
        }
        list.warnings += (list.dataBackups?.repositories ?? []).filter { $0.error != nil }.map {
            "the data backups in repo\($0.number) are not listed"
        }
        return list
    }

    /// The successful backups, newest first; nil if no daemon answers.
    private func records(timeout: Duration) async -> [BackupRecordsOperation.Output.Row]? {
        do throws(BastionError) {
            let answer: JSONValue = try await connection.invoke(BackupRecordsOperation.definition.name, timeout: timeout)
            return try JSONText.decode(BackupRecordsOperation.Output.self, from: answer).records
                .filter { $0.kind == "backup" && $0.succeeded && $0.series == input.series ?? $0.series }
        } catch {
            return nil
        }
    }

    /// The cluster's records stand in if the nodes list nothing.
    private func storedOnNodes(records: [BackupRecordsOperation.Output.Row]) async -> BackupListOutput {
        var list = BackupListOutput(backups: [])
        do throws(BastionError) {
            let answer: JSONValue = try await connection.invoke(
                BackupListNodesOperation.definition.name, input: ["all": .bool(input.all == true)],
                timeout: BackupListNodesOperation.timeout + .seconds(5))
            list = try JSONText.decode(BackupListOutput.self, from: answer)
        } catch {
            list.warnings.append("the nodes did not list their backups: \(error.message)")
        }
        list.backups.removeAll { input.series != nil && $0.series != input.series }
        guard list.backups.isEmpty, !records.isEmpty else { return list }
        list.backups = records.map { record in
            var row = BackupListOutput.Row(name: record.id, sizeBytes: Int64(clamping: record.sizeBytes), status: "recorded", keep: false)
            (row.id, row.createdAt, row.series, row.node) = (record.id, record.at, record.series, record.node.rawValue)
            return row
        }
        list.warnings.append("these are the cluster's records of recent backups; run the command on a node to list the stored ones")
        return list
    }

    /// nil if there is no pgBackRest to ask. Only `--data` runs it here, because a repository that hangs would delay the whole list.
    private func inventory(hasDaemon: Bool) async throws(BastionError) -> DataInventory? {
        let isThorough: Bool = input.data == true
        let progress = ElapsedTimeNotes.start("listing the WAL archive", notesAtOnce: false, note: commands.note)
        defer { progress.cancel() }
        if hasDaemon {
            let answer: JSONValue = try await connection.invoke(
                BackupListDataOperation.definition.name, input: ["thorough": .bool(isThorough)],
                timeout: BackupListDataOperation.timeout(isThorough: isThorough) + .seconds(2))
            if let found = try JSONText.decode(BackupListDataOperation.Output.self, from: answer).inventory { return found }
        }
        guard let tool = localTool else {
            guard isThorough else { return nil }
            throw BastionError(
                .preconditionFailed, "cannot list the data backups: no running server archives with pgBackRest",
                hint: "run the command on a data node where pgBackRest is configured, or see `pgbastion backup setup --help`")
        }
        guard isThorough else {
            throw BastionError(.unavailable, hasDaemon ? "no running server archives with pgBackRest" : "no daemon answers")
        }
        return try await tool.inventory()
    }

    /// nil unless this is a data node with a configuration of pgBackRest. The stanza is the only one there, or else the cluster's name.
    private var localTool: PgBackRest? {
        let site: NodeConfiguration
        do throws(BastionError) { site = try commands.configuration() } catch { return nil }
        let options: [PgBackRestConfiguration.Option] = PgBackRestFiles().configuration(stanza: site.cluster.name).options
        guard !options.isEmpty, let server = LocalServer(site) else { return nil }
        let stanzas: Set<String> = Set(options.map { String($0.section.prefix { $0 != ":" }) }).subtracting(["global"])
        let stanza: String = (stanzas.count == 1 ? stanzas.first : nil) ?? site.cluster.name
        return PgBackRest(server: server, configuration: PgBackRestFiles().configuration(stanza: stanza))
    }

    /// The daemon's side of `backup.list-nodes`. It lists in a child process, so that a stalled backup disk cannot block the daemon.
    ///
    /// - Returns: `BackupListOutput` as JSON, in which the node's own directory is written `NODE:DIRECTORY`.
    package static func onThisNode(includesAll: Bool, configurationPath: String) async throws(BastionError) -> String {
        let site: NodeConfiguration = try ConfigurationEntry.load(configurationPath, tokenFiles: .skip).configuration
        let answer: JSONValue = try await AllNodesBackup.runOwnProgram(
            ["backup", "list", "--local"] + (includesAll ? ["--all"] : []), configurationPath: configurationPath,
            timeout: BackupListNodesOperation.timeout)
        var list: BackupListOutput = try JSONText.decode(BackupListOutput.self, from: answer)
        for index in list.backups.indices {
            list.backups[index].locations = list.backups[index].locations.map {
                $0 == site.backup.directory && !BackupLocation.isRemote($0) ? "\(site.node.name):\($0)" : $0
            }
        }
        return try JSONText.value(of: list).description
    }
}
