// swift-tools-version: 6.2
import PackageDescription

// The layers of docs/architecture.md. Tests/TidyTests compares the imports of every file with this table.

/// Settings of every target: Swift 6 mode comes from the tools version; a warning is an error.
let common: [SwiftSetting] = [
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
]
/// What is shipped is what the tests are linked with: they see into it in release builds too.
let strict = common + [.unsafeFlags(["-enable-testing"], .when(configuration: .release))]
/// Tests run once for each time they are compiled. SwiftPM puts its `-g` last, so only the frontend can be told otherwise.
let quick = common + [.unsafeFlags(["-Onone", "-Xfrontend", "-gnone"], .when(configuration: .release))]
/// The pure core is optimised in debug builds as well: the simulator runs thousands of cluster-minutes through it. For `make demo` and
/// `make check`, optimising would take longer than it saves.
let isBrief = Context.environment["PGBASTION_DEMO"] != nil || Context.environment["PGBASTION_TARGETS"] != nil
let pure: [SwiftSetting] = strict + (isBrief ? [] : [.unsafeFlags(["-O"], .when(configuration: .debug))])

/// Commands, documents and wiring: most of the binary, and no loop in it is hot.
let compact: [SwiftSetting] = strict + [.unsafeFlags(["-Osize"], .when(configuration: .release))]

func nio(_ product: String) -> Target.Dependency { .product(name: product, package: "swift-nio") }

let package = Package(
    name: "pgbastion",
    products: [
        .executable(name: "pgbastion", targets: ["pgbastion"]),
        .executable(name: "pgbastion-raftstep", targets: ["RaftStep"]),
        .executable(name: "pgbastion-lin-kv", targets: ["LinKV"]),
        .executable(name: "pgbastion-simulate", targets: ["Simulate"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser.git", from: "1.8.0"),
        .package(url: "https://github.com/apple/swift-nio.git", from: "2.101.0"),
        .package(url: "https://github.com/apple/swift-log.git", from: "1.16.0"),
        .package(url: "https://github.com/hummingbird-project/hummingbird.git", from: "2.28.0", traits: []),
        .package(url: "https://github.com/apple/swift-http-types.git", from: "1.8.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle.git", from: "2.13.0"),
        .package(url: "https://github.com/swiftlang/swift-subprocess.git", from: "1.0.0", traits: []),
    ],
    targets: [
        // L8
        .executableTarget(
            name: "pgbastion",
            dependencies: [
                "Backups", "Bastion", "ClusterModel", "CommandLineInterface", "Diagnostics", "Host", "LocalNode", "LocalSandbox",
                "Operations", "RunbookHost", "Runbooks",
            ],
            swiftSettings: compact),
        // L7
        .target(
            name: "Bastion",
            dependencies: [
                "CLinux", "ClusterModel", "ConfigFiles", "Guard", "HTTPAPI", "Host", "LocalNode", "NodeCore", "NodeDaemon",
                "PostgresControl", "ProxyServer", "RaftIO", "Telemetry",
            ],
            swiftSettings: compact),
        // L6
        .target(
            name: "NodeDaemon",
            dependencies: [
                "AccessRules", "BackupArchive", "Backups", "CLinux", "ClusterModel", "ConfigFiles", "Diagnostics", "Digests",
                "FailoverCore", "Guard", "HTTPAPI", "Host", "LocalNode", "NodeCore", "Operations", "PatroniMigration", "PostgresControl",
                "ProxyServer", "RaftCore", "RaftIO", "Recovery", "Secrecy", "Telemetry", "VirtualIP",
                .product(name: "Logging", package: "swift-log"),
                nio("NIOCore"),
                nio("NIOPosix"),
            ],
            swiftSettings: compact),
        .target(
            name: "RunbookHost",
            dependencies: [
                "AccessRules", "BackupArchive", "Backups", "CLinux", "ClusterModel", "ConfigFiles", "Diagnostics", "Digests",
                "FailoverCore",
                "HTTPAPI", "Host", "LocalNode", "LocalSandbox", "Operations", "PatroniMigration", "PostgresControl", "RaftCore", "RaftIO",
                "Recovery", "Runbooks",
            ],
            swiftSettings: compact),
        .target(
            name: "Diagnostics",
            dependencies: [
                "BackupArchive", "Backups", "CLinux", "ClusterModel", "ConfigFiles", "HTTPAPI", "Host", "LocalNode", "Operations",
                "PatroniMigration", "PostgresControl", "Runbooks",
            ],
            swiftSettings: compact),
        .target(
            name: "LocalSandbox",
            dependencies: [
                "Backups", "CLibPQ", "CLinux", "ClusterModel", "FailoverCore", "Guard", "HTTPAPI", "Host", "LocalNode", "Operations",
                "PostgresControl",
            ],
            swiftSettings: compact),
        .target(
            name: "PatroniMigration",
            dependencies: [
                "BackupArchive", "CLinux", "ClusterModel", "ConfigFiles", "FailoverCore", "HTTPAPI", "Host", "LocalNode", "NodeCore",
                "Operations", "PostgresControl", "RaftIO",
            ],
            swiftSettings: compact),
        .target(
            name: "Recovery",
            dependencies: [
                "BackupArchive", "Backups", "CLinux", "ClusterModel", "ConfigFiles", "FailoverCore", "HTTPAPI", "Host", "LocalNode",
                "NodeCore", "Operations", "PostgresControl", "RaftCore", "RaftIO", "Telemetry",
            ],
            swiftSettings: compact),
        .target(
            name: "Backups",
            dependencies: [
                "AccessRules", "BackupArchive", "CLinux", "ClusterModel", "ConfigFiles", "Digests", "FailoverCore", "HTTPAPI", "Host",
                "LocalNode", "NodeCore", "Operations", "PostgresControl", "RaftCore", "RaftIO", "Secrecy", "Telemetry",
            ],
            swiftSettings: compact),
        // L5
        .target(
            name: "LocalNode",
            dependencies: [
                "BackupArchive", "CLinux", "ClusterModel", "ConfigFiles", "Digests", "FailoverCore", "Guard", "HTTPAPI", "Host",
                "NodeCore", "Operations", "PostgresControl", "ProxyServer", "RaftCore", "RaftIO", "Secrecy", "Telemetry",
            ],
            swiftSettings: compact),
        // L4
        .target(
            name: "HTTPAPI",
            dependencies: [
                "Host", "ClusterModel", "Operations", "Secrecy", "Digests", "CEmbedded",
                .product(name: "HummingbirdCore", package: "hummingbird"),
                .product(name: "HTTPTypes", package: "swift-http-types"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                nio("NIOCore"), nio("NIOPosix"), nio("NIOHTTP1"),
            ],
            swiftSettings: compact),
        .target(
            name: "CommandLineInterface",
            dependencies: [
                "Host", "ClusterModel", "Operations", "Runbooks", "Digests",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            swiftSettings: compact),
        // L3
        .target(
            name: "RaftIO",
            dependencies: [
                "Host", "RaftCore", "ClusterModel", "Secrecy", "Digests", "CSQLite", "CLinux",
                nio("NIOCore"), nio("NIOPosix"), nio("NIOFoundationEssentialsCompat"),
            ],
            swiftSettings: strict),
        .target(
            name: "PostgresControl",
            dependencies: ["Host", "ClusterModel", "DataCore", "AccessRules", "Digests", "CLibPQ", "CLinux"],
            swiftSettings: compact),
        .target(name: "Guard", dependencies: ["Host", "ClusterModel", "FailoverCore", "CLinux"], swiftSettings: strict),
        .target(
            name: "ProxyServer",
            dependencies: ["Host", "ClusterModel", "AccessRules", "Secrecy", "Digests", "CLinux", nio("NIOCore")],
            swiftSettings: strict),
        .target(name: "VirtualIP", dependencies: ["ClusterModel", "CLinux"], swiftSettings: strict),
        .target(name: "ConfigFiles", dependencies: ["Host", "ClusterModel", "AccessRules", "CLibPQ", "CLibYAML"], swiftSettings: compact),
        .target(
            name: "Telemetry",
            dependencies: [
                "Host", "ClusterModel", "CEmbedded",
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: compact),
        .target(
            name: "BackupArchive",
            dependencies: ["Host", "ClusterModel", "Digests", "CLibArchive", "CLinux"],
            swiftSettings: pure),
        // L2
        .target(
            name: "Host",
            dependencies: [
                "CLinux", "ClusterModel",
                .product(name: "Subprocess", package: "swift-subprocess"),
            ],
            swiftSettings: strict),
        .target(name: "Operations", dependencies: ["ClusterModel", "AccessRules", "CEmbedded"], swiftSettings: compact),
        .target(name: "Runbooks", dependencies: ["ClusterModel", "Operations", "Digests"], swiftSettings: compact),
        .target(
            name: "Secrecy", dependencies: ["ClusterModel", "Digests", "COpenSSL", nio("NIOCore"), nio("NIOTLS")], swiftSettings: strict),
        // L1
        .target(name: "FailoverCore", dependencies: ["ClusterModel", "Digests"], swiftSettings: pure),
        .target(name: "NodeCore", dependencies: ["ClusterModel", "RaftCore", "FailoverCore", "Digests"], swiftSettings: pure),
        .target(name: "DataCore", dependencies: ["ClusterModel"], swiftSettings: pure),
        .target(name: "AccessRules", dependencies: ["ClusterModel", "Digests"], swiftSettings: strict),
        // L0
        .target(name: "Digests", dependencies: ["COpenSSL"], swiftSettings: pure),
        .target(name: "ClusterModel", dependencies: ["Digests"], swiftSettings: pure),
        .target(name: "RaftCore", swiftSettings: pure),
        // C
        .target(name: "CLinux"),
        .target(name: "CEmbedded", exclude: ["page"]),
        .systemLibrary(name: "CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
        // Their libraries are loaded when somebody needs them.
        .target(name: "CLibPQ", dependencies: ["CLinux"]),
        .target(name: "CLibArchive", dependencies: ["CLinux"]),
        .systemLibrary(name: "COpenSSL", pkgConfig: "openssl", providers: [.apt(["libssl-dev"])]),
        .systemLibrary(name: "CLibYAML", pkgConfig: "yaml-0.1", providers: [.apt(["libyaml-dev"])]),
        // Test products: seams for checkers from outside, over the shipped core and store.
        .executableTarget(
            name: "RaftStep", dependencies: ["RaftCore", "RaftIO", "ClusterModel"], path: "Tests/Support/RaftStep", swiftSettings: strict),
        .executableTarget(
            name: "LinKV", dependencies: ["RaftCore", "RaftIO", "ClusterModel"], path: "Tests/Support/LinKV", swiftSettings: strict),
        // Test support
        .target(
            name: "SimulationKit", dependencies: ["ClusterModel", "RaftCore", "FailoverCore", "NodeCore", "DataCore"],
            path: "Tests/Support/SimulationKit", swiftSettings: pure),
        .executableTarget(name: "Simulate", dependencies: ["SimulationKit"], path: "Tests/Support/Simulate", swiftSettings: strict),
        .target(
            name: "PostgresTestKit", dependencies: ["ClusterModel", "CLibPQ", "CLinux"],
            path: "Tests/Support/PostgresTestKit", swiftSettings: strict),
        .target(
            name: "AccessRulesKit", dependencies: ["AccessRules", "ClusterModel", "RaftCore"],
            path: "Tests/Support/AccessRulesKit", swiftSettings: strict),
        .target(name: "Stories", path: "Tests/Support/Stories", swiftSettings: strict),
        .target(name: "Waiting", path: "Tests/Support/Waiting", swiftSettings: strict),
        .target(
            name: "OperationsKit", dependencies: ["Operations", "ClusterModel"], path: "Tests/Support/OperationsKit", swiftSettings: strict),
        // Tests
        .testTarget(name: "HostTests", dependencies: ["Host", "ClusterModel", "RaftCore"], swiftSettings: quick),
        .testTarget(name: "ClusterModelTests", dependencies: ["ClusterModel"], swiftSettings: quick),
        .testTarget(
            name: "RaftCoreTests", dependencies: ["RaftCore", "Stories"],
            exclude: ["Stories"], swiftSettings: quick),
        .testTarget(
            name: "FailoverCoreTests", dependencies: ["FailoverCore", "ClusterModel", "Stories", "RaftCore"], swiftSettings: quick),
        .testTarget(
            name: "NodeCoreTests", dependencies: ["NodeCore", "FailoverCore", "RaftCore", "ClusterModel"],
            swiftSettings: quick),
        .testTarget(
            name: "AccessRulesTests", dependencies: ["AccessRules", "AccessRulesKit", "ClusterModel", "RaftCore"], swiftSettings: quick),
        .testTarget(name: "DataCoreTests", dependencies: ["DataCore", "ClusterModel", "RaftCore"], swiftSettings: quick),
        .testTarget(
            name: "RaftIOTests", dependencies: ["Host", "RaftIO", "RaftCore", "ClusterModel", "CLinux", "LinKV", "Waiting"],
            swiftSettings: quick),
        .testTarget(
            name: "SecrecyTests",
            dependencies: [
                "Secrecy", "Digests", "Waiting", "RaftCore", nio("NIOCore"), nio("NIOEmbedded"), nio("NIOPosix"), nio("NIOTLS"),
            ],
            swiftSettings: quick),
        .testTarget(name: "RaftStepTests", dependencies: ["RaftStep", "RaftCore", "ClusterModel"], swiftSettings: quick),
        .testTarget(
            name: "PostgresControlTests",
            dependencies: [
                "Host", "LocalSandbox", "PostgresControl", "PostgresTestKit", "ClusterModel", "Secrecy", "Waiting", "AccessRules",
                "AccessRulesKit",
            ],
            swiftSettings: quick),
        .testTarget(
            name: "GuardTests", dependencies: ["Host", "Guard", "ClusterModel", "FailoverCore", "PostgresTestKit", "RaftCore", "Waiting"],
            swiftSettings: quick),
        .testTarget(
            name: "ProxyServerTests",
            dependencies: [
                "ProxyServer", "AccessRules", "Secrecy", "Digests", "ClusterModel", "RaftCore", nio("NIOCore"), nio("NIOPosix"),
            ],
            swiftSettings: quick),
        .testTarget(
            name: "VirtualIPTests", dependencies: ["VirtualIP", "ClusterModel", "CLinux", "PostgresTestKit"],
            swiftSettings: quick),
        .testTarget(
            name: "BackupArchiveTests", dependencies: ["Host", "BackupArchive", "ClusterModel", "Digests", "CLibArchive", "CLinux"],
            swiftSettings: quick),
        .testTarget(name: "ConfigFilesTests", dependencies: ["ConfigFiles", "ClusterModel", "RaftCore"], swiftSettings: quick),
        .testTarget(
            name: "TelemetryTests",
            dependencies: ["Telemetry", "ClusterModel", .product(name: "Logging", package: "swift-log")],
            swiftSettings: quick),
        .testTarget(
            name: "OperationsTests", dependencies: ["Operations", "OperationsKit", "ClusterModel", "RaftCore"], exclude: ["Golden"],
            swiftSettings: quick),
        .testTarget(
            name: "BastionTests",
            dependencies: [
                "Backups", "Diagnostics", "Host", "LocalNode", "LocalSandbox", "NodeDaemon", "PatroniMigration", "Recovery", "RunbookHost",
                "FailoverCore", "ClusterModel", "BackupArchive", "Guard", "NodeCore", "Operations", "RaftCore", "RaftIO",
                "Secrecy", "ProxyServer", "AccessRules", "PostgresControl", "Waiting", nio("NIOCore"), nio("NIOPosix"),
            ],
            swiftSettings: quick),
        .testTarget(
            name: "RunbooksTests", dependencies: ["Runbooks", "ConfigFiles", "Operations", "ClusterModel", "Digests", "RaftCore"],
            exclude: ["Golden"],
            swiftSettings: quick),
        .testTarget(
            name: "HTTPAPITests",
            dependencies: [
                "HTTPAPI", "Operations", "OperationsKit", "ClusterModel", "Digests", "RaftCore", nio("NIOCore"), nio("NIOEmbedded"),
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: quick),
        .testTarget(
            name: "GoldenTests", dependencies: ["CommandLineInterface", "Operations", "ClusterModel", "RaftCore"],
            exclude: ["Golden"], swiftSettings: quick),
        .testTarget(
            name: "SimulationTests",
            dependencies: ["SimulationKit", "NodeCore", "FailoverCore", "RaftCore", "ClusterModel", "Operations", "Runbooks"],
            swiftSettings: quick),
        .testTarget(name: "TidyTests", swiftSettings: quick),
        .testTarget(
            name: "ScenarioTests",
            dependencies: [
                "Backups", "Diagnostics", "Host", "LocalNode", "LocalSandbox", "NodeDaemon", "Recovery", "BackupArchive", "CLibPQ",
                "ClusterModel", "FailoverCore", "HTTPAPI", "NodeCore", "PostgresControl",
                "Guard", "PostgresTestKit", "RaftIO", "RaftCore", "Waiting",
            ],
            swiftSettings: quick),
        .testTarget(
            name: "GuideTests", dependencies: ["PostgresTestKit"],
            exclude: ["Machine"], swiftSettings: quick),
    ]
)

// `make check` names the targets that it runs. SwiftPM links all test targets into one program, so the others must not exist for it.
// The packages stay, used or not: SwiftPM would delete their checkouts, and compile them again for the next selection.
if let names = Context.environment["PGBASTION_TARGETS"] {
    var wanted = Set(names.split(separator: " ").map(String.init))
    var pending = Array(wanted)
    while let name = pending.popLast() {
        for dependency in package.targets.first(where: { $0.name == name })?.dependencies ?? [] {
            if case .byNameItem(let next, _) = dependency, wanted.insert(next).inserted { pending.append(next) }
        }
    }
    package.targets.removeAll { !wanted.contains($0.name) }
    package.products.removeAll { ($0 as? Product.Executable)?.targets.allSatisfy(wanted.contains) != true }
}
