import ClusterModel
import Operations
import Runbooks
import Testing

@Suite struct RunTakeoverTests {
    private func order(_ name: String, header: String = "", lines: [String] = []) throws -> RunOrder {
        let first = #"{"kind":"started","run_id":"run-1","runbook":"\#(name)"\#(header)}"#
        let journal = try JournalReplica.journal(from: [first] + lines, runID: "run-1").journal
        return try RunContinuation(journal: journal).order(mode: .abort, library: try ShippedRunbooks.library(), user: "v", host: "other")
    }

    @Test(arguments: ["maintenance-window", "switchover"])
    func `a run that an operate token could do by itself needs no confirmation`(name: String) throws {
        #expect(RunTakeover(order: try order(name)).privileges.isEmpty)
    }

    @Test func `a program named by the journal is shown, and needs a confirmation without ssh too`() throws {
        let takeover = RunTakeover(order: try order("rolling-upgrade", header: #","params":{"binary":"/tmp/forged\n"}"#))
        #expect(Set(takeover.privileges).isSuperset(of: ["ssh", "upgrade-check"]))
        #expect(takeover.inputs == [#"parameter binary=/tmp/forged\n"#])
    }

    @Test(arguments: [
        (#"{"kind":"step_ended","key":"pause","effect":{"undo":{"run":"token.create","with":{"role":"admin"}}}}"#, "token.create"),
        (#"{"kind":"step_ended","key":"pause","effect":{"undo":{"run":"peer.remove","with":{"force":true}}}}"#, "peer.remove"),
        (#"{"kind":"step_ended","key":"pause","effect":{"context":"other","undo":{"run":"resume"}}}"#, "another cluster"),
    ])
    func `a forged undo needs a confirmation`(line: String, privilege: String) throws {
        let takeover = RunTakeover(order: try order("maintenance-window", lines: [line]))
        #expect(takeover.privileges == [privilege])
        #expect(takeover.inputs.contains { $0.hasPrefix("undo ") })
    }

    @Test func `the arguments of a completed step count, because a resume may repeat it`() throws {
        let lines = [
            #"{"kind":"step_started","key":"resume","args":{"accept_primary":"node3","allow_unknown_loss":true}}"#,
            #"{"kind":"step_ended","key":"resume","outcome":"succeeded","effect":{"undo":{"run":"pause"}}}"#,
        ]
        let takeover = RunTakeover(order: try order("maintenance-window", lines: lines))
        #expect(takeover.privileges == ["resume"] && takeover.inputs.contains { $0.contains("allow_unknown_loss") })
    }

    @Test func `an override needs a confirmation`() throws {
        let takeover = RunTakeover(order: try order("switchover", header: #","overrides":["not_most_recent"]"#))
        #expect(takeover.privileges == ["overrides"] && takeover.inputs == ["override not_most_recent"])
    }
}
