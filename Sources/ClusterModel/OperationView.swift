/// A failover, switchover, bootstrap or reinitialization: running or finished.
package struct OperationView: Sendable, Codable, Hashable {
    package struct Phase: Sendable, Codable, Hashable {
        package var name: String
        package var detail: String
        package var elapsedSeconds: Double
        package init(name: String, detail: String, elapsedSeconds: Double) {
            self.name = name
            self.detail = detail
            self.elapsedSeconds = elapsedSeconds
        }
    }
    package enum Result: String, Sendable, Codable, CaseIterable { case running, succeeded, failed, undone }
    package var id: String
    /// `failover switchover bootstrap reinitialize`
    package var kind: String
    package var phase: String
    package var phases: [Phase]
    package var from: NodeName?
    package var to: NodeName?
    package var result: Result
    package var message: String
    package var startedAt: String
    package var finishedAt: String?
    package var requestID: String?
    package var oldTimeline: TimelineID?
    package var newTimeline: TimelineID?
    package var lsn: LSN?
    package var lostBytesMax: UInt64?
    package var provenLossless: Bool?
    package var fenceMethod: String?
    /// A restart: for how long the server did not answer.
    package var outageSeconds: Double?
    /// The policy started it, not an operator.
    package var isAutomatic: Bool?
    package init(id: String, kind: String, phase: String, startedAt: String) {
        self.id = id
        self.kind = kind
        self.phase = phase
        self.startedAt = startedAt
        phases = []
        result = .running
        message = ""
    }
}
