import FoundationEssentials
import Glibc
import Guard
import PostgresTestKit
import Testing

/// Daemons and guards of the suite check their invariants, and a violation fails it even if the cluster recovered.
struct InvariantChecks: SuiteTrait, TestScoping {
    var isRecursive: Bool { false }

    static let path = "/tmp/pgbastion-test-\(getpid()).invariants"

    static var lines: [String] { Shell.text(path).split(separator: "\n").map(String.init) }

    func provideScope(for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void) async throws {
        try Data().write(to: URL(filePath: Self.path))
        ServiceUser.own(Self.path)
        setenv(InvariantLog.variable, Self.path, 1)
        defer {
            for line in Self.lines where !line.hasPrefix("checking ") { Issue.record("\(line)") }
            unsetenv(InvariantLog.variable)
            unlink(Self.path)
        }
        try await function()
    }
}

extension Trait where Self == InvariantChecks {
    static var invariantChecks: InvariantChecks { InvariantChecks() }
}
