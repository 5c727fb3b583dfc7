import ClusterModel

/// `run.append`: adds lines to the replicated journal of a run. Runners call it; it is no command.
package enum RunAppendOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var runID: String
        package var fencing: UInt64
        package var offset: Int
        /// Separated by line feeds.
        package var lines: String
    }

    package static let definition: OperationDefinition = OperationDefinition(
        name: "run.append", summary: "add lines to the replicated journal of a run",
        parameters: [
            RunParameters.id,
            ParameterDefinition(
                name: "fencing", kind: .integer, help: "the number that run.lock returned", isRequired: true,
                limits: ParameterLimits(minimum: 0)),
            ParameterDefinition(
                name: "offset", kind: .integer, help: "number of lines before these", isRequired: true, limits: ParameterLimits(minimum: 0)),
            ParameterDefinition(
                name: "lines", kind: .text, help: "one JSON object per line", isRequired: true,
                limits: ParameterLimits(longest: JournalChunk.maximumSize)),
        ],
        risk: .reversible, scope: .leader, errorCodes: [.locked, .preconditionFailed, .noLeader, .invalidRequest])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> RunNote {
        guard input.lines.utf8.count <= JournalChunk.maximumSize else {
            throw BastionError(.invalidRequest, "field \"lines\" is longer than \(JournalChunk.maximumSize) bytes")
        }
        let lines: [String] = input.lines.utf8.split(separator: 0x0A).map { String(decoding: $0, as: UTF8.self) }
        let chunk = JournalChunk(runID: input.runID, fencing: input.fencing, offset: input.offset, lines: lines)
        return RunNote(try await context.submit(.appendJournal(chunk)))
    }
}

/// `run.journal`: the replicated journal of a run.
package enum RunJournalOperation: CatalogueOperation {
    package struct Output: OperationOutput {
        /// Empty if the run can no longer be continued, holds no lock, or the upgrade is not finalized.
        package var lines: [String]
        package var text: String { lines.joined(separator: "\n") }
    }

    package static let definition: OperationDefinition = OperationDefinition(
        name: "run.journal", summary: "show the replicated journal of a run", parameters: [RunParameters.id],
        errorCodes: [.noLeader, .unavailable])

    package static func perform(_ input: RunBeatOperation.Input, in context: OperationContext) async throws(BastionError) -> Output {
        let view: ClusterView = await ElectionWait.view(of: context.gateway)
        // Only the leader has certainly applied everything that was acknowledged.
        guard let leader = view.raft.leader else { throw BastionError(.noLeader, "the cluster has no Raft leader") }
        guard case .inspected(.journal(let lines)) = try await context.ask(leader, .inspect(.journal(runID: input.runID))) else {
            throw BastionError(.unavailable, "node \"\(leader)\" did not return the journal")
        }
        return Output(lines: lines)
    }
}
