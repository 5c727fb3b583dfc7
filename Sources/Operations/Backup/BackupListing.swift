import ClusterModel

/// `backup.list-data`: what pgBackRest's repositories hold, as the primary reads them, or else another node.
package enum BackupListDataOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var thorough: Bool?
    }

    package struct Output: OperationOutput {
        /// Absent if no running server archives with pgBackRest.
        package var inventory: DataInventory?
        package var text: String { inventory?.text ?? "no running server archives with pgBackRest" }
    }

    /// Limit: for the answer.
    package static func timeout(isThorough: Bool) -> Duration { .seconds(isThorough ? 600 : 15) }

    package static let definition: OperationDefinition = OperationDefinition(
        name: "backup.list-data", summary: "list the data backups and the recoverable periods",
        parameters: [ParameterDefinition(name: "thorough", kind: .flag, help: "read the whole WAL archive again")])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        let view: ClusterView = await context.gateway.view()
        let readers: [NodeView] = view.nodes.filter { $0.archive?.usesPgBackRest == true && $0.archive?.isEnabled == true }
        guard !readers.isEmpty else { return Output(inventory: nil) }
        let able: [NodeName] = view.nodesOfOwnVersion.filter { (name: NodeName) -> Bool in readers.contains { $0.name == name } }
        guard let node = able.first(where: { $0 == view.primaryNode?.name }) ?? able.first else {
            throw BastionError(
                .unavailable, "the data nodes are unreachable, or run another version of pgbastion", hint: "see `pgbastion status`")
        }
        let isThorough: Bool = input.thorough == true
        let request = NodeRequest.listDataBackups(rereads: isThorough)
        guard case .dataBackups(let inventory) = try await context.ask(node, request, limit: timeout(isThorough: isThorough))
        else { throw NodeReply.mismatch(request) }
        return Output(inventory: inventory)
    }
}

/// `backup.list-nodes`: the state backups in the configured locations of all nodes, for a machine that has no locations of its own.
package enum BackupListNodesOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var all: Bool?
    }

    /// Limit: for one node's answer.
    package static let timeout: Duration = .seconds(15)

    package static let definition: OperationDefinition = OperationDefinition(
        name: "backup.list-nodes", summary: "list the state backups that the nodes find",
        parameters: [ParameterDefinition(name: "all", kind: .flag, help: "include other clusters, and incomplete or quarantined backups")])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> BackupListOutput {
        let view: ClusterView = await context.gateway.view()
        let able: [NodeName] = view.nodesOfOwnVersion
        let request = NodeRequest.listBackups(includesAll: input.all == true)
        var merged = BackupListOutput(backups: [])
        merged.warnings = view.nodes.filter { !able.contains($0.name) }.map {
            "the backups on \($0.name) are not listed: it is unreachable, or runs another version"
        }
        for reply in await context.askAll(able, request, limit: timeout) {
            do throws(BastionError) {
                guard case .text(let text) = try reply.answer.get() else { throw NodeReply.mismatch(request) }
                let list: BackupListOutput = try JSONText.decode(BackupListOutput.self, from: Array(text.utf8))
                for row in list.backups { merged.add(copies: row) }
                merged.warnings += list.warnings.map { "\(reply.node): \($0)" }
            } catch {
                merged.warnings.append("the backups on \(reply.node) are not listed: \(error.message)")
            }
        }
        merged.backups.sort { ($0.createdAt ?? "", $0.name) > ($1.createdAt ?? "", $1.name) }
        return merged
    }
}

extension ClusterView {
    /// The reachable ones. An older version does not know the requests for lists.
    fileprivate var nodesOfOwnVersion: [NodeName] { nodes.filter { $0.version == version && isReachable($0) }.map(\.name) }
}

extension DataInventory {
    var text: String {
        let failures: [String] = repositories.compactMap { one in one.error.map { "repo\(one.number) could not be read: \($0)" } }
        guard !backups.isEmpty else { return (failures + ["no data backup was found in stanza \(stanza)"]).joined(separator: "\n") }
        var table = TextTable("DATA BACKUP", "REPO", "TYPE", "FINISHED", "DATABASE", "VERSION", "TIMELINE", "REACHES THE PRESENT")
        for backup in backups {
            let reach: String = (backup.obstacle.map { "no: \($0)" } ?? "yes") + (backup.hasPageErrors ? "; has damaged pages" : "")
            table.add(
                backup.label, "\(backup.repository)", backup.type, backup.finishedAt, "\(backup.databaseBytes >> 20) MiB",
                backup.postgresVersion, backup.timeline.map { "\($0)" } ?? "-", reach)
        }
        var times = TextTable("RECOVERABLE FROM", "UNTIL", "REPO", "VERSION", "TIMELINE", "ENDS BECAUSE")
        for period in periods {
            times.add(
                period.from, period.until, "\(period.repository)", period.postgresVersion, "\(period.timeline)",
                period.obstacle ?? "later WAL is not archived yet")
        }
        return ([table.text, periods.isEmpty ? "no time is recoverable" : times.text] + failures).joined(separator: "\n\n")
    }
}
