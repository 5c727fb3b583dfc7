import ClusterModel
import ConfigFiles
import Glibc
import Host
import Operations
import Testing

@testable import LocalNode
@testable import PatroniMigration

/// A directory with Patroni's files, which is deleted with this value.
final class PatroniFolder {
    let path: String = "/tmp/pgbastion-patroni-\(UInt64.random(in: 0 ... .max))"

    init() throws { try DurableFiles.makeDirectories(path + "/data") }
    deinit { Files.removeTree(path) }

    @discardableResult
    func write(_ text: String, to name: String) throws -> String {
        try DurableFiles.replace(text, at: "\(path)/\(name)")
        return "\(path)/\(name)"
    }

    /// - Parameter postgresql: Further keys of that section, in flow style.
    func configuration(postgresql: String = "", more: String = "") -> String {
        """
        scope: shop
        name: Pg_1.dc
        restapi: {listen: "0.0.0.0:8009", authentication: {username: admin, password: rest-secret}}
        postgresql: {listen: "10.0.1.1,127.0.0.1:5433", connect_address: "10.0.1.1:5433", data_dir: \(path)/data, bin_dir: /opt/pg/bin,
          authentication: {replication: {username: repl, password: repl-secret}}, \(postgresql)}
        \(more)
        """
    }
}

@Suite struct PatroniTranslationTests {
    private let folder: PatroniFolder

    init() throws { folder = try PatroniFolder() }

    private func translate(
        postgresql: String = "", more: String = "", dynamic: String? = nil, cluster: String? = nil
    ) throws -> (translation: PatroniTranslation, configuration: NodeConfiguration) {
        let text = folder.configuration(postgresql: postgresql, more: more)
        var source = PatroniSource(local: try PatroniConfiguration.parse(Array(text.utf8), file: "patroni.yml"))
        if let dynamic { (source.dynamic, source.dynamicSource) = (try PatroniConfiguration.parse(Array(dynamic.utf8), file: "d"), .api) }
        source.cluster = try cluster.map { PatroniCluster(try PatroniConfiguration.parse(Array($0.utf8), file: "c")) }
        let translation = try PatroniTranslation(source: source, file: "/etc/pgbastion/pgbastion.yaml", overrides: [])
        return (translation, try translation.draft.text.parsed(as: "pgbastion.yaml"))
    }

    private func unsupported(_ translation: PatroniTranslation) -> [String] {
        translation.rows.filter { $0.status == .unsupported }.map(\.key)
    }

    private func run(_ arguments: JSONValue) async throws -> OperationResult {
        var input = arguments
        input.setMember("offline", .bool(true))
        let task = PatroniImport(
            input: try JSONText.decode(MigratePatroniInput.self, from: input), configurationPath: folder.path + "/pgbastion.yaml")
        return try await task.run()
    }

    @Test func `names, addresses and ports are kept, and synchronous replication gets the default`() throws {
        let (translation, configuration) = try translate()
        #expect(unsupported(translation) == [] && translation.missing == [])
        #expect(configuration.cluster.name == "shop" && configuration.node.name.rawValue == "Pg_1.dc")
        #expect(configuration.node.address.text == "10.0.1.1" && configuration.postgresql?.port == 5433)
        #expect(configuration.postgresql?.listenAddresses == ["10.0.1.1", "127.0.0.1"])
        #expect(configuration.postgresql?.replicationUser == "repl")
        #expect(configuration.api.port == 8009 && configuration.api.patroniCompatibility == true)
        #expect(configuration.synchronous.mode == .auto)
        #expect(try translate(dynamic: "synchronous_mode: false").1.synchronous.mode == .off)
        #expect(try translate(dynamic: "{synchronous_mode: true, synchronous_mode_strict: false}").1.synchronous.mode == .quorum)
        #expect(configuration.postgresql?.initialParameters == ["max_slot_wal_keep_size": "-1"])
    }

    @Test func `the dynamic configuration, tags and scripts are carried over`() throws {
        let (translation, configuration) = try translate(
            postgresql: """
                callbacks: {on_start: "/bin/tell 'a b' c\\\\ d"}, pre_promote: fence.sh, basebackup: [{max-rate: 100M}, verbose],
                create_replica_methods: [pgbackrest, basebackup], pgbackrest: {command: pgbackrest --stanza=shop --delta restore}
                """,
            more: "tags: {nofailover: yes, nostream: false, dc: east}\nbootstrap: {initdb: [{locale: de_DE.UTF-8}, data-checksums]}",
            dynamic: """
                {synchronous_mode: on, synchronous_mode_strict: true, synchronous_node_count: 2, maximum_lag_on_failover: 0,
                 primary_start_timeout: 60, slots: {wal: ~, cdc: {type: logical, database: shop, plugin: pgoutput}, pg_1_dc: ~}}
                """)
        #expect(unsupported(translation) == [], "\(translation.rows)")
        #expect(configuration.synchronous.mode == .strict && configuration.synchronous.nodeCount == 2)
        #expect(configuration.failover.maxLagThreshold?.bytes == 1 && configuration.failover.primaryStartTimeout == .seconds(60))
        #expect(configuration.postgresql?.permanentSlots.map(\.description) == ["wal", "cdc:shop:pgoutput"])
        #expect(configuration.hooks.onStart == ["/bin/tell", "a b", "c d"])
        #expect(configuration.hooks.beforePromotion == ["/usr/bin/env", "fence.sh"] && configuration.hooks.isBeforePromotionRequired)
        #expect(configuration.postgresql?.clone.methods == [try #require(CopyMethod.preset("pgbackrest", source: "shop")), .baseBackup])
        #expect(configuration.postgresql?.cloneMaxRate?.bytes == 100 << 20)
        #expect(configuration.postgresql?.initdbOptions == ["--locale=de_DE.UTF-8", "--data-checksums"])
        #expect(configuration.node.tags.nofailover == true && configuration.node.tags.custom == ["dc": "east"])
    }

    @Test func `a tag is true if Patroni takes it as true`() throws {
        let (_, configuration) = try translate(more: "tags: {nofailover: y, nosync: 'false', noloadbalance: 0, nostream: y}", dynamic: "{}")
        let tags = configuration.node.tags
        #expect(tags.nofailover == true && tags.nosync == true && tags.noloadbalance != true && tags.nostream != true)
    }

    @Test func `an option of initdb that pgbastion lacks is no obstacle`() throws {
        let (translation, configuration) = try translate(more: "bootstrap: {initdb: [{waldir: /wal}, data-checksums]}", dynamic: "{}")
        #expect(unsupported(translation) == [] && configuration.postgresql?.initdbOptions == ["--data-checksums"])
    }

    @Test func `every setting keeps the value that the server has`() throws {
        try folder.write("max_slot_wal_keep_size = 50GB\n", to: "data/postgresql.base.conf")
        try folder.write(
            "include 'postgresql.base.conf'\nwal_level = 'hot_standby'\nwork_mem = '8MB'\nshared_buffers = '2GB'\nssl = 'on'\n"
                + "max_connections = '200'\nunix_socket_directories = '.'\n", to: "data/postgresql.conf")
        try folder.write("work_mem = '64MB'\n", to: "data/postgresql.auto.conf")
        let (translation, configuration) = try translate(
            postgresql: "parameters: {shared_buffers: 2GB, max_connections: 50, unix_socket_directories: .}",
            dynamic: """
                postgresql: {recovery_conf: {restore_command: "cp /wal/%f %p"}, parameters: {wal_level: hot_standby, work_mem: 8MB,
                  shared_buffers: 1GB, ssl: on, max_connections: 200, work_men: 1MB, hot_standby: on}}
                """)
        #expect(unsupported(translation) == [], "\(translation.rows)")
        #expect(
            configuration.postgresql?.initialParameters == [
                "wal_level": "replica", "work_mem": "8MB", "shared_buffers": "1GB", "max_connections": "200",
                "max_slot_wal_keep_size": "50GB", "restore_command": "cp /wal/%f %p",
            ])
        #expect(
            configuration.postgresql?.localParameters == [
                "work_mem": "64MB", "shared_buffers": "2GB", "ssl": "on", "unix_socket_directories": ".",
            ])
        #expect(configuration.postgresql?.connection.host == folder.path + "/data")
    }

    @Test func `what has no counterpart, is unknown or is invalid here is unsupported`() throws {
        let (translation, _) = try translate(
            postgresql: "before_stop: /bin/x, create_replica_methods: [wal_e], wal_e: {command: restore}",
            more: "colour: blue\ntags: {failover_priority: high}\nconsul: {host: c, register_service: true}",
            dynamic: "postgresql: {parameters: {synchronous_standby_names: node2}}")
        #expect(
            unsupported(translation) == [
                "colour", "consul.register_service", "postgresql.before_stop", "postgresql.create_replica_methods",
                "postgresql.parameters.synchronous_standby_names", "postgresql.wal_e.command", "tags.failover_priority",
            ])
        #expect(!translation.rows.contains { $0.note.contains("high") }, "a value is quoted")
    }

    @Test func `the leader creates the cluster, and a replica asks it first`() throws {
        let members =
            "{name: a, role: replica, host: 10.0.1.3}, {name: Pg_1.dc, role: OWN, host: 10.0.1.1}, {name: z, role: OTHER, host: z}"
        let leader = try translate(cluster: "members: [\(members.replacing("OWN", with: "leader"))]").configuration
        #expect(leader.raft.bootstrap && !leader.raft.join)
        let replica = try translate(cluster: "members: [\(members.replacing("OTHER", with: "leader"))]").configuration
        #expect(replica.raft.join && replica.cluster.peers.map(\.host.text) == ["z", "10.0.1.3"])
    }

    @Test func `members that are stopped, or whose names collide, are obstacles`() throws {
        let text = "members: [{name: a-b, role: leader, state: running}, {name: a_b, state: streaming}, {name: c d, state: stopped}]"
        let obstacles = PatroniCluster(try PatroniConfiguration.parse(Array(text.utf8), file: "c")).obstacles
        #expect(obstacles.count == 3 && obstacles[0].contains("share the slot name a_b") && obstacles[1].contains("is stopped"))
    }

    @Test(arguments: [
        ("1234", true), ("'0123'", true), ("0123", false), ("yes", false), ("1.50", false), ("~", false), ("NULL", false), ("+5", false),
        ("12:30", false), ("0b11", false), ("12:99", true), ("yEs", true), ("!!str 0123", true),
    ])
    func `a password is kept only if YAML reads it as it is spelled`(password: String, isKept: Bool) throws {
        let text = "postgresql: {authentication: {replication: {password: \(password)}}}"
        #expect((PatroniSource(local: try PatroniConfiguration.parse(Array(text.utf8), file: "p")).replicationPassword != nil) == isKept)
    }

    @Test func `the files of a directory are merged in order, and variables come last`() throws {
        try folder.write("\u{FEFF}scope: a # first\r\nname: n\r\ntags: {x: 1, y: 2}\r\n", to: "1.yml")
        try folder.write("scope: b\ntags: {x: ~}\n", to: "2.yaml")
        try folder.write("scope: c\n", to: "3.yml.bak")
        let environment = ["PATRONI_NAME": "m", "PATRONI_REPLICATION_PASSWORD": "p", "PATRONI_POSTGRESQL_DATA_DIR": "/d", "PATRONI_X": "x"]
        let expected: JSONValue = [
            "scope": "b", "name": "m", "tags": ["y": .number("2")],
            "postgresql": ["data_dir": "/d", "authentication": ["replication": ["password": "p"]]],
        ]
        #expect(try PatroniConfiguration.load(path: folder.path, environment: environment) == expected)
    }

    @Test func `offline the cached dynamic configuration counts, and no secret is printed or written`() async throws {
        let file = try folder.write(folder.configuration(more: "bootstrap: {dcs: {synchronous_mode: false}}"), to: "patroni.yml")
        try folder.write(#"{"synchronous_mode": true}"#, to: "data/patroni.dynamic.json")
        let result = try await run(["from": .string(file), "write": .bool(true)])
        let written = try #require(Files.text(of: folder.path + "/pgbastion.yaml"))
        #expect(
            result.exitStatus == 0 && result.data["dynamic_source"] == "patroni.dynamic.json" && written.contains("named_standbys: true"))
        #expect(!(result.text + result.data.description + written).contains("-secret"))
        #expect(Set(result.data.members?.map(\.name) ?? []) == Set(MigrationOperations.outputs))
    }

    @Test func `nothing is written over an existing file, or with unsupported keys, unless asked`() async throws {
        let file = try folder.write(folder.configuration(more: "colour: blue"), to: "patroni.yml")
        let own = try folder.write("mine", to: "pgbastion.yaml")
        var input: JSONValue = ["from": .string(file), "write": .bool(true)]
        for (option, refusal) in [("accept_unsupported", "unsupported keys"), ("force", "exists")] {
            let error = await #expect(throws: BastionError.self) { try await run(input) }
            #expect(error?.message.contains(refusal) == true && Files.text(of: own) == "mine")
            input.setMember(option, .bool(true))
        }
        #expect(try await run(input).exitStatus == 2)
        #expect(Files.text(of: own + ".old") == "mine" && Files.text(of: own)?.contains("Pg_1.dc") == true)
    }

    @Test func `what Patroni's file leaves open must be given with --set`() async throws {
        let file = try folder.write("scope: shop\npostgresql: {listen: '0.0.0.0:5432', data_dir: /d, bin_dir: /b}\n", to: "patroni.yml")
        let open = try await run(["from": .string(file)])
        #expect(open.exitStatus == 2 && open.text.contains("--set node.name=") && open.text.contains("--set node.address="))
        let given = try await run(["from": .string(file), "set": .array(["node.name=a", "node.address=10.0.1.1"])])
        #expect(given.data["obstacles"] == .array([]))
    }
}
