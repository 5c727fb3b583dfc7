import ClusterModel
import Operations
import OperationsKit
import Testing

@Suite struct DataBackupFailureTests {
    private func failedChecks(_ view: ClusterView) -> [String] {
        let subject = DiagnosisSubject(diagnosis: DiagnosisFixture.healthy(DiagnosisFixture.node2), view: view)
        return DiagnosisCheck.all.filter { $0.id == "backup.verified" || $0.id.hasPrefix("backup.data_") }
            .filter { $0.result(on: subject).result == .fail }.map(\.id)
    }

    @Test func `a failed data backup is a problem until the repository lists a later one`() throws {
        var view = DiagnosisFixture.view
        var failure = DiagnosisFixture.backup(.backup, hoursAgo: 2)
        (failure.series, failure.exitStatus) = (BackupStanding.dataSeries, 1)
        view.backups += [failure, DiagnosisFixture.backup(.backup, hoursAgo: 1)]
        #expect(StatusOutput(view).findings.count == 1 && StatusOutput(view).text.contains("the data backup failed"))
        #expect(failedChecks(view) == ["backup.data_fresh"] && BackupStanding(view).fadingDataFailure == nil)
        view.backups += Array(repeating: DiagnosisFixture.backup(.backup, hoursAgo: 1), count: 24)
        #expect(BackupStanding(view).fadingDataFailure == failure)
        view.nodes[0].archive?.dataBackup = DataBackupFacts(newest: .init(label: "later", finishedAt: failure.at / 1_000 + 1))
        #expect(StatusOutput(view).findings.isEmpty && failedChecks(view).isEmpty && BackupStanding(view).fadingDataFailure == nil)
        #expect(BackupStanding(view).attempts.allSatisfy { $0.record.isSuccess })
    }
}
