import ClusterModel
import Testing

@testable import ConfigFiles

@Suite struct PostgresKeyTests {
    @Test func `settings are read as texts under names in small letters, and their secrets are not shown`() throws {
        let all = try loadedWith("postgresql: {parameters: {TimeZone: UTC, jit: off, x.password: hunter22}, local_parameters: {ssl: on}}")
        #expect(all.postgresql?.initialParameters == ["timezone": "UTC", "jit": "off", "x.password": "hunter22"])
        #expect(all.postgresql?.localParameters == ["ssl": "on"])
        #expect(!all.description.contains("hunter22"))
    }

    @Test(arguments: [
        ("postgresql: {parameters: {log_directory: /log}}", "move it to postgresql.local_parameters"),
        ("postgresql: {local_parameters: {max_connections: 200}}", "move it to postgresql.parameters"),
        ("postgresql: {local_parameters: {fsync: off}}", "belongs to pgbastion"),
        ("postgresql: {parameters: {listen_addresses: a}}", "use the key postgresql.listen_addresses"),
        ("postgresql: {parameters: {wal_level: minimal}}", "replication and base backups are impossible"),
        ("postgresql: {parameters: {jit: on, JIT: off}}", "given twice"), ("postgresql: {parameters: {a-b: 1}}", "not the name"),
        ("postgresql: {parameters: [jit]}", "must hold"), ("postgresql: {parameters: {jit: [on]}}", "single value"),
        ("postgresql: {initdb: [--pgdata=/other]}", "allowed:"), ("postgresql: {initdb: [--no-sync]}", "allowed:"),
        ("postgresql: {initdb: [data-checksums]}", "--NAME"), ("postgresql: {listen_addresses: ['a,b']}", "an IP address"),
        ("hooks: {post_init: setup.sh}", "absolute path"), ("hooks: {before_promotion_required: true}", "needs"),
    ])
    func `a wrong value is refused with what to do`(section: String, words: String) {
        let found: [String] = errors(GuideExamples.minimal + section + "\n")
        #expect(found.count == 1 && found[0].contains(words), "\(found)")
    }

    @Test func `a server with addresses of its own can have the proxy's port`() throws {
        let proxy: String = "proxy: {bind_address: 10.0.1.9}\n"
        #expect(try loadedWith(proxy + "postgresql: {port: 5432, listen_addresses: 10.0.1.1}").postgresql?.port == 5432)
        #expect(errors(GuideExamples.minimal + proxy + "postgresql: {port: 5432, listen_addresses: '*'}\n").count == 1)
    }

    @Test func `listen addresses without the node's own are warned about`() throws {
        let text: String = "node: {name: a, address: 10.0.1.1}\npostgresql: {listen_addresses: [localhost, 10.0.1.2]}\n"
        #expect(try loaded(text).warnings.contains { $0.message.contains("postgresql.listen_addresses") })
    }
}
