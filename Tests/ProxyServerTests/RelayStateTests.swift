import Testing

@testable import ProxyServer

/// What the proxy knows of a session from the messages that pass.
@Suite struct RelayStateTests {
    /// A session after its login.
    private let ready = RelayState()

    @Test func `messages are followed through any cut of the bytes`() {
        var state = ready
        #expect(state.isIdle && state.mayExplain)
        for byte in Wire.query("commit") { state.client([byte]) }
        #expect(state.isInFlight && !state.isIdle)
        // Row data that looks like ReadyForQuery is none.
        for byte in Wire.message("D", Wire.ready("I")) { state.server([byte]) }
        #expect(state.isInFlight && !state.mayExplain)
        for byte in Wire.message("C", Array("COMMIT\0".utf8)) + Wire.ready("I") { state.server([byte]) }
        #expect(state.isIdle && state.mayExplain && !state.isInFlight)
    }

    @Test func `a notification leaves an idle session idle`() {
        var state = ready
        state.server(Wire.message("A", [0, 0, 0, 1, 0x61, 0, 0]))
        #expect(state.isIdle && state.mayExplain)
    }

    @Test func `parts of a statement without a Sync are in flight`() {
        var state = ready
        state.client(Wire.message("P", [0]) + Wire.message("E", [0]) + Wire.message("H", []))
        state.server(Wire.message("1", []))
        #expect(state.isInFlight)
        state.client(Wire.message("S", []))
        state.server(Wire.message("C", [0]) + Wire.ready("I"))
        #expect(state.isIdle)
    }

    @Test func `an open transaction without a statement is neither idle nor in flight`() {
        var state = ready
        state.client(Wire.query("begin"))
        state.server(Wire.message("C", [0]) + Wire.ready("T"))
        #expect(!state.isIdle && !state.isInFlight && state.mayExplain)
    }

    @Test func `COPY ends with one ReadyForQuery in both protocols`() {
        var simple = ready
        simple.client(Wire.query("copy t from stdin"))
        simple.server(Wire.message("G", [0, 0, 0]))
        simple.client(Wire.message("d", [1]) + Wire.message("c", []))
        #expect(simple.isInFlight)
        simple.server(Wire.message("C", [0]) + Wire.ready("I"))
        #expect(simple.isIdle)

        var extended = ready
        extended.client(Wire.message("B", [0]) + Wire.message("E", [0]) + Wire.message("S", []))
        extended.server(Wire.message("G", [0, 0, 0]))
        extended.client(Wire.message("d", [1]) + Wire.message("c", []) + Wire.message("S", []))
        extended.server(Wire.message("C", [0]) + Wire.ready("I"))
        #expect(extended.isIdle)
    }

    /// Letters before `>` are the client's messages, those behind it the server's. Only the last step leaves the session idle.
    @Test(arguments: [
        "PBESH>12CZ", "Q>G dSHSc> >CZ", "QSdc>G >CZ", "BEHS>2G dHScH>C S>Z", "BESdcS>2G >CZ", "BES>2G d>E fS>Z", "BES>2G d>E S>Z",
        "BESdcS>EZ >Z", "ScS>Z >Z", "BES>2G dcSQ>CZ >CZ", "BES>2GE >Z",
    ])
    func `PX14 Flush, and a Sync that the server ignores, leave no request open`(script: String) {
        var state = ready
        let steps = script.split(separator: " ").map { $0.split(separator: ">", omittingEmptySubsequences: false) }
        for (index, step) in steps.enumerated() {
            for kind in step[0].utf8 { state.client([kind, 0, 0, 0, 4]) }
            for kind in step[1].utf8 { state.server([kind, 0, 0, 0, 5, UInt8(ascii: "I")]) }
            #expect(state.isIdle == (index == steps.count - 1), "step \(index)")
        }
    }
}

extension RelayState {
    fileprivate mutating func client(_ bytes: [UInt8]) { bytes.withUnsafeBytes { noteClientBytes($0) } }
    fileprivate mutating func server(_ bytes: [UInt8]) { bytes.withUnsafeBytes { noteServerBytes($0) } }
}
