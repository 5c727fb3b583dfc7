import ClusterModel
import Host
import PostgresTestKit
import Testing

@testable import PostgresControl

/// A node that has lost its state directory is removed and added again within milliseconds (fault sequence 84).
@Suite(.serialized, .timeLimit(.minutes(2)))
struct MemberAddressTests {
    private static let remaining = ["10.0.9.2"]
    private static let all = ["10.0.9.1", "10.0.9.2"]

    private static func admittedAddresses(on node: TestNode) -> [String]? {
        let question = """
            SELECT string_agg(DISTINCT address, ' ' ORDER BY address) FROM pg_hba_file_rules
            WHERE database = '{replication}' AND address LIKE '10.0.9.%'
            """
        return node.server.query(question)?.split(separator: " ").map(String.init)
    }

    @Test func `a member that is added again is admitted, also if settings were written without it`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                try await node.bootstrap()
                node.adapter.setMemberAddresses(MemberAddressTests.all)
                try await node.adapter.admitMembers()

                node.adapter.setMemberAddresses(MemberAddressTests.remaining)
                try await node.perform(.applySettings(node.settings()))
                #expect(MemberAddressTests.admittedAddresses(on: node) == MemberAddressTests.remaining)

                node.adapter.setMemberAddresses(MemberAddressTests.all)
                try await node.adapter.admitMembers()
                #expect(MemberAddressTests.admittedAddresses(on: node) == MemberAddressTests.all)
            }
        }
    }

    @Test func `the last of several quick changes is in force`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                let adapter = node.adapter
                try await node.bootstrap()
                for count in 1...40 {
                    let changes = (0..<count).map { $0.isMultiple(of: 2) ? MemberAddressTests.remaining : MemberAddressTests.all }
                    try await withThrowingDiscardingTaskGroup { group in
                        for addresses in changes {
                            adapter.setMemberAddresses(addresses)
                            group.addTask { try await adapter.admitMembers() }
                            await Task.yield()
                        }
                    }
                    #expect(MemberAddressTests.admittedAddresses(on: node) == changes.last, "after \(count) changes")
                }
            }
        }
    }
}
