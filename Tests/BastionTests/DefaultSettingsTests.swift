import ConfigFiles
import FailoverCore
import LocalNode
import NodeCore
import Testing

@Suite struct DefaultSettingsTests {
    @Test func `a minimal file gives the settings with which the simulator begins`() throws {
        let text = """
            node: {name: node1, address: 10.0.1.1, state_dir: /nonexistent}
            api: {auth_token: the-token-of-a-minimal-file}
            postgresql: {bin_dir: /usr/lib/postgresql/15/bin, data_dir: /nonexistent/data}
            """
        let settings = try ConfigurationFile.parse(text: text, file: "test.yaml").configuration.nodeSettings
        #expect(settings.policy == NodeSettings().policy)
        #expect(settings.raft == NodeSettings().raft)
    }
}
