import ClusterModel
import Testing

@testable import Operations

/// What is carried out on this machine reads exactly the parameters that commands, runbooks and the linter know.
@Suite struct OfflineOperationTests {
    private func fields(_ type: (some Codable & Sendable).Type) -> Set<String> {
        Set(SchemaReader.schema(of: type)["properties"]?.members?.map(\.name) ?? [])
    }

    private func parameters(_ definitions: OperationDefinition...) -> Set<String> {
        Set(definitions.flatMap { $0.parameters.map(\.name) })
    }

    @Test func `every input has the fields of its definition`() {
        #expect(
            fields(RestoreInput.self)
                == parameters(RecoveryOperations.restore, RecoveryOperations.restoreBootstrap, RecoveryOperations.restoreUndo))
        #expect(fields(RecoverInput.self) == parameters(RecoveryOperations.raftRecover))
        #expect(fields(ResetInput.self) == parameters(RecoveryOperations.nodeReset))
        #expect(fields(ArchivePushInput.self) == parameters(ArchiveOperations.push))
        #expect(fields(SetAsideInput.self) == parameters(ArchiveOperations.setAside))
        #expect(fields(ConfigInitInput.self) == parameters(RecoveryOperations.configInit))
        #expect(fields(MigratePatroniInput.self) == parameters(MigrationOperations.patroni))
        #expect(fields(BackupSetupInput.self) == parameters(DataBackupOperations.setup))
        #expect(fields(MigrateStepInput.self) == parameters(MigrationOperations.step))
        #expect(
            fields(BackupInput.self).union(fields(BackupDrillInput.self))
                == Set(BackupOperations.definitions.flatMap { $0.parameters.map(\.name) }))
    }

    @Test func `a step takes what the command takes`() {
        let names = parameters(RecoveryOperations.restoreBootstrap)
        #expect(names.isSuperset(of: ["archive", "dir", "node", "as_new_node", "assume_dead", "override"]))
        #expect(RecoveryOperations.restoreBootstrap.risk == .destructive && RecoveryOperations.restoreUndo.risk == .destructive)
    }
}
