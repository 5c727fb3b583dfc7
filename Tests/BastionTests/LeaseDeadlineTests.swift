import ClusterModel
import FailoverCore
import ProxyServer
import Testing

@testable import NodeDaemon

@Suite struct LeaseDeadlineTests {
    @Test(arguments: [(GuardState.primary, true), (.fencing, false)])
    func `PX9 a writable server without a deadline is heard only while it is not being fenced`(state: GuardState, isHeard: Bool) {
        var status = GuardCore(incarnation: GuardIncarnation(rawValue: 7), clusterID: nil, saved: nil).status
        (status.state, status.mayBeWritable) = (state, true)
        #expect(LeaseDeadline(status: status) == LeaseDeadline(end: nil, mayBeWritable: isHeard))
    }
}
