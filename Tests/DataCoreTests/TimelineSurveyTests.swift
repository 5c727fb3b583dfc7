import ClusterModel
import DataCore
import RaftCore
import Testing

@Suite struct TimelineSurveyTests {
    private typealias Archive = [UInt32: TimelineSearch.Finding]

    /// The parent of the last number in `lineage` forks at its own number.
    private func survey(_ lineage: [UInt32], in archive: Archive, verified: UInt32? = nil, walFrom: UInt32 = 1) -> TimelineSurvey {
        let history = lineage.dropLast().map { TimelineSwitch(timeline: TimelineID($0), switchPoint: LSN(UInt64($0))) }
        var survey = TimelineSurvey(timeline: TimelineID(lineage.last ?? 1), history: history, verified: verified.map { TimelineID($0) })
        for _ in 0..<1000 {
            switch survey.nextLookup {
            case .history(let number): survey.record(finding: archive[number.rawValue] ?? .nothing)
            case .segment(let position): survey.record(finding: position.rawValue >= walFrom ? .history : .nothing)
            case nil: return survey
            }
        }
        Issue.record("the survey does not end")
        return survey
    }

    @Test(arguments: 1...5) func `while gaps are filled, the latest timeline is never a placeholder, and at last ours`(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        for _ in 0..<200 {
            var lineage: [UInt32] = [1]
            for _ in 0..<Int.random(in: 1...5, using: &random) {
                lineage.append(lineage[lineage.count - 1] + ([1, 1, 2, 3, 17].randomElement(using: &random) ?? 1))
            }
            let own = lineage[lineage.count - 1]
            var archive: Archive = [:]
            // Ancestors, and abandoned promotions.
            for number in 2...own where Int.random(in: 0..<4, using: &random) == 0 { archive[number] = .history }
            func latest() -> UInt32 { (1...).first { archive[$0 + 1] == nil } ?? 0 }
            for gap in survey(lineage, in: archive).gaps() {
                #expect(archive.updateValue(lineage.contains(gap.rawValue) ? .history : .placeholder, forKey: gap.rawValue) == nil)
                #expect(archive[latest()] != .placeholder)
            }
            #expect(latest() == own)
        }
    }

    @Test func `history files that retention deleted with their WAL are no gaps`() {
        let archive: Archive = [6: .history, 7: .history]
        #expect(survey([1, 2, 6, 7], in: archive, walFrom: 6).gaps().isEmpty)
        #expect(survey([1, 2, 6, 7], in: archive, walFrom: 2).gaps().map(\.rawValue) == [5, 4, 3])
        #expect(survey([1, 2, 6, 7], in: archive, walFrom: 1).gaps().map(\.rawValue) == [5, 4, 3, 2])
        #expect(survey([1, 2, 6], in: archive, walFrom: 6).gaps(above: TimelineID(2)).map(\.rawValue) == [5, 4, 3])
    }

    @Test func `above a verified timeline every missing number counts`() {
        #expect(survey([1, 2, 6], in: [6: .history], verified: 2, walFrom: 6).gaps().map(\.rawValue) == [5, 4, 3])
        #expect(survey([1, 2, 6], in: [:], verified: 6).gaps().isEmpty)
        #expect(survey([1, 5000], in: [:]).gaps().count == TimelineSurvey.maximumDepth)
    }

    @Test(arguments: [(2, nil, false), (3, nil, true), (3, 2, false), (4, 2, true)] as [(UInt32, UInt32?, Bool)])
    func `the archiver waits only if a number below the new timeline may be missing`(timeline: UInt32, verified: UInt32?, holds: Bool) {
        #expect(TimelineSurvey.holdsArchiver(promotingTo: TimelineID(timeline), verified: verified.map { TimelineID($0) }) == holds)
    }

    @Test(
        arguments: [
            ("pgbackrest --stanza=main archive-push %p", #"pgbackrest --stanza=main archive-get %f "%p""#),
            (#"/usr/bin/pgbackrest archive-push "%p" --stanza=a"#, #"/usr/bin/pgbackrest archive-get %f "%p" --stanza=a"#),
            ("envdir /etc/wal-g wal-g wal-push %p", #"envdir /etc/wal-g wal-g wal-fetch %f "%p""#),
            ("cp %p /a/%f && pgbackrest archive-push %p", nil), ("/opt/pgbackrest-push %p", nil), ("cp %p /a/%f", nil),
        ] as [(String, String?)])
    func `only a plain command of a known tool implies a restore_command`(command: String, implied: String?) {
        #expect(ArchivePolicy(mode: "on", command: command, library: "").impliedRestoreCommand == implied)
    }
}
