import ClusterModel
import Operations
import OperationsKit
import Testing

@Suite struct PgconfigTests {
    private func gateway(problems: [String: String] = [:], _ change: (inout ClusterView) -> Void = { _ in }) -> RecordedGateway {
        var view = ExampleCluster.healthy
        for i in view.nodes.indices { view.nodes[i].parametersVersion = 0 }
        change(&view)
        return RecordedGateway(
            view,
            behaviour: { request, view throws(BastionError) in
                guard case .patchPostgresParameters(_, let set, let unset) = request else { return ClusterReply(summary: "") }
                var values = view.postgresParameters?.values ?? [:]
                for name in unset { values[name] = nil }
                values.merge(set) { _, new in new }
                let version = (view.postgresParameters?.version ?? 0) + 1
                view.postgresParameters = PostgresParametersView(
                    values: values, version: version, updatedAt: "2026-02-17T02:00:00Z", updatedBy: "test")
                for i in view.nodes.indices { view.nodes[i].parametersVersion = version }
                return ClusterReply(summary: "changed")
            },
            nodeBehaviour: { _, _, _ throws(BastionError) in .inspected(.problems(problems)) })
    }

    @Test func `a logical slot holds wal_level only before version 19`() async throws {
        func lower(version: Int) async throws -> OperationAnswer {
            let cluster = gateway { view in
                view.nodes[0].postgresVersion = version
                view.nodes[0].slots = [SlotFacts(name: "cdc", isPhysical: false, isActive: true)]
            }
            return try await run("pgconfig.set", #"{"settings":["wal_level=replica"]}"#, on: cluster, wait: .seconds(5))
        }
        #expect(try await lower(version: 190_000).exitStatus == 0)
        #expect(try await lower(version: 180_006).error?.message.contains("needs wal_level = logical") == true)
    }

    @Test func `a setting is checked by PostgreSQL, committed, and waited for on every node`() async throws {
        let gateway = gateway()
        let answer = try await run("pgconfig.set", #"{"settings":["work_mem=64MB","Jit=off"]}"#, on: gateway, wait: .seconds(5))
        #expect(answer.exitStatus == 0)
        #expect(await gateway.questions.first?.request == .inspect(.checkSettings(["work_mem": "64MB", "jit": "off"])))
        #expect(await gateway.questions.first?.node.rawValue == "node1", "the primary is asked first")
        #expect(
            await gateway.submissions.first?.request
                == .patchPostgresParameters(expectedVersion: nil, set: ["work_mem": "64MB", "jit": "off"], unset: []))
        let data = try #require(try OperationEnvelope(parsing: answer.envelope).data)
        #expect(data["parameters"]?["work_mem"]?.string == "64MB")
        #expect(data["version"]?.integer == 1)
        #expect(
            try await text("pgconfig.get", on: gateway) == """
                SETTING   VALUE
                jit       off
                work_mem  64MB
                version 1, by test at 2026-02-17T02:00:00Z
                """)
    }

    @Test func `what runs programs, belongs to pgbastion or has a wrong value is refused before anything changes`() async throws {
        let gateway = gateway(problems: ["work_mem": "invalid value for parameter \"work_mem\": \"banana\""])
        let forbidden = try await run("pgconfig.set", #"{"settings":["archive_command=/bin/true"]}"#, on: gateway)
        #expect(forbidden.exitStatus == 3)
        #expect(forbidden.error?.checks.first?.id == "pgconfig.allowed")
        for value in ["off", "Local", "remote_write", "0", "on", "remote_apply"] {
            let refusal = PostgresParameterRules.refusal(set: ["synchronous_commit": value], unset: [], overrides: [])
            #expect((refusal?.checks.first?.overridable == true) == !["on", "remote_apply"].contains(value))
        }
        #expect(await gateway.questions.isEmpty)
        let wrong = try await run("pgconfig.set", #"{"settings":["work_mem=banana"]}"#, on: gateway)
        #expect(wrong.exitStatus == 65)
        #expect(try await run("pgconfig.set", #"{"settings":["work_mem"]}"#, on: gateway).exitStatus == 64)
        #expect(await gateway.submissions.isEmpty)
    }

    @Test func `an administrator may manage the archive's commands, and not the settings of one node`() async throws {
        let gateway = gateway()
        let plain = try context(gateway, wait: .seconds(5))
        var override = plain
        override.metadata.overrides = ["pgconfig.allowed"]
        let change = PgconfigChange(set: ["archive_command": "/bin/true"], unset: [], expectedVersion: nil)
        let refusal = await #expect(throws: BastionError.self) { try await change.carryOut(in: plain) }
        #expect(refusal?.checks.first?.overridable == true && refusal?.hint?.contains("--override pgconfig.allowed") == true)
        #expect(try await change.carryOut(in: override).parameters == ["archive_command": "/bin/true"])
        let other = PgconfigChange(set: ["ssl_passphrase_command": "x"], unset: [], expectedVersion: nil)
        await #expect(throws: BastionError.self) { try await other.carryOut(in: override) }
        let unset = PgconfigChange(set: [:], unset: ["archive_command"], expectedVersion: nil)
        #expect(try await unset.carryOut(in: plain).parameters.isEmpty)
        #expect(try #require(Catalogue.operation(named: "pgconfig.set")).definition.requiredRole(overrides: ["pgconfig.allowed"]) == .admin)
    }

    @Test func `libraries are looked for on every node, and one that does not answer refuses the change`() async throws {
        let change = PgconfigChange(set: ["shared_preload_libraries": "citus"], unset: [], expectedVersion: nil)
        for isSilent in [false, true] {
            let gateway = RecordedGateway(
                ExampleCluster.healthy,
                nodeBehaviour: { node, _, _ throws(BastionError) in
                    guard node.rawValue == "node3" else { return .inspected(.problems([:])) }
                    if isSilent { throw BastionError(.timeout, "no answer") }
                    return .inspected(.problems(["shared_preload_libraries": "not installed"]))
                })
            var administrator = try context(gateway)
            administrator.metadata.overrides = ["pgconfig.allowed"]
            let refusal = await #expect(throws: BastionError.self) { try await change.carryOut(in: administrator) }
            #expect(refusal?.code == (isSilent ? .unavailable : .invalidData))
            #expect(refusal?.message.contains("node3") == true)
            #expect(await gateway.submissions.isEmpty)
        }
    }

    @Test func `unset needs no check of values; a dry run changes nothing`() async throws {
        let gateway = gateway()
        _ = try await run("pgconfig.set", #"{"settings":["work_mem=64MB"]}"#, on: gateway, wait: .seconds(5))
        let plan = try await run("pgconfig.unset", #"{"names":["work_mem"]}"#, on: gateway, dryRun: true)
        #expect(plan.error == nil)
        #expect(await gateway.submissions.count == 1)
        #expect(try await run("pgconfig.unset", #"{"names":["work_mem"]}"#, on: gateway, wait: .seconds(5)).exitStatus == 0)
        #expect(try await text("pgconfig.get", on: gateway).hasPrefix("no such settings are managed (version 2)"))
    }

    @Test func `pending restarts name the order in which servers must be restarted (D58)`() async throws {
        let raised = gateway { view in
            view.postgresParameters = PostgresParametersView(
                values: ["max_connections": "300"], version: 1, updatedAt: "", updatedBy: "")
            for i in view.nodes.indices {
                view.nodes[i].commandLineValues = ["max_connections": 100]
                view.nodes[i].pendingRestartSettings = ["max_connections"]
            }
        }
        #expect(
            try await text("pgconfig.pending-restart", on: raised) == """
                NODE   SETTING          RESTART AFTER
                node1  max_connections  node2, node3
                node2  max_connections  -
                node3  max_connections  -
                """)
        await raised.update { $0.postgresParameters?.values["max_connections"] = "50" }
        #expect(try await text("pgconfig.pending-restart", on: raised).contains("node2  max_connections  node1"))
    }

    @Test func `wal_level is raised on the replicas first, and not lowered below what a logical slot needs`() async throws {
        let gateway = gateway { view in
            view.postgresParameters = PostgresParametersView(values: ["wal_level": "logical"], version: 1, updatedAt: "", updatedBy: "")
            for i in view.nodes.indices {
                view.nodes[i].commandLineValues = ["wal_level": 1]
                view.nodes[i].pendingRestartSettings = ["wal_level"]
            }
        }
        #expect(try await text("pgconfig.pending-restart", on: gateway).contains("node1  wal_level  node2, node3"))
        await gateway.update { $0.nodes[0].slots.append(SlotFacts(name: "debezium", isPhysical: false, isActive: true)) }
        let refused = try await run("pgconfig.set", #"{"settings":["wal_level=replica"]}"#, on: gateway)
        #expect(refused.exitStatus == 3 && refused.error?.checks.first?.path == "wal_level")
        #expect(refused.error?.hint?.contains("slot drop node1 debezium") == true)
        #expect(await gateway.submissions.isEmpty)
    }

    @Test func `the difference is told by what each server's file and memory say`() async throws {
        let gateway = RecordedGateway(
            {
                var view = ExampleCluster.healthy
                view.postgresParameters = PostgresParametersView(
                    values: ["work_mem": "65536kB", "shared_buffers": "1GB"], version: 1, updatedAt: "", updatedBy: "")
                return view
            }(),
            nodeBehaviour: { node, _, _ throws(BastionError) in
                if node.rawValue == "node3" { throw BastionError(.unavailable, "away") }
                let isFirst = node.rawValue == "node1"
                return .inspected(
                    .settings([
                        SettingFacts(name: "shared_buffers", value: "128MB", fileValue: "1GB", pendingRestart: true),
                        SettingFacts(
                            name: "work_mem", value: isFirst ? "64MB" : "4MB", fileValue: isFirst ? "65536kB" : "4MB",
                            pendingRestart: false),
                    ]))
            })
        #expect(try await run("pgconfig.diff", "{}", on: gateway).exitStatus == 2)
        #expect(
            try await text("pgconfig.diff", on: gateway) == """
                NODE   SETTING         WANTED   RUNNING  WHY
                node1  shared_buffers  1GB      128MB    needs a restart
                node2  shared_buffers  1GB      128MB    needs a restart
                node2  work_mem        65536kB  4MB      another file overrides it
                """)
    }
}
