import ClusterModel
import Host

/// What a file gave: a sound configuration, and what is worth knowing about it.
package struct LoadedConfiguration: Sendable, Hashable {
    package fileprivate(set) var configuration: NodeConfiguration
    package let warnings: [Diagnostic]
    /// Where the file gives each key it has; keys that are not here have their default.
    package let positions: [String: TextPosition]
}

/// Reads `pgbastion.yaml`. All errors of a file are reported at once, each with its place.
package enum ConfigurationFile {
    /// - Parameter tokenFiles: `.skip` for a client that may not read `api.auth_token_file`; the token is nil then.
    /// - Parameter readsDSN: False for a client that uses neither `postgresql.connect_dsn` nor the server's port: libpq is not loaded.
    package static func load(
        path: String, tokenFiles: TokenFileAccess = .standard, readsDSN: Bool = true
    ) throws(ConfigurationErrors) -> LoadedConfiguration {
        let bytes: [UInt8]
        do throws(FileProblem) {
            bytes = try Files.wholeFile(at: path, limit: YAMLDocument.maximumBytes)
        } catch {
            throw ConfigurationErrors(
                path, [Diagnostic(.error, file: path, position: .start, "could not read the file: \(error.reason)")])
        }
        var loaded: LoadedConfiguration = try parse(bytes, file: path, tokenFiles: tokenFiles, readsDSN: readsDSN)
        let key: String = NodeConfiguration.Backup.keyPath(besideConfiguration: path)
        if Files.exists(key) { loaded.configuration.backup.keyFile = key }
        return loaded
    }

    package static func parse(
        text: String, file: String = "pgbastion.yaml", tokenFiles: TokenFileAccess = .standard
    ) throws(ConfigurationErrors) -> LoadedConfiguration {
        try parse(Array(text.utf8), file: file, tokenFiles: tokenFiles)
    }

    package static func parse(
        _ bytes: [UInt8], file: String, tokenFiles: TokenFileAccess = .standard, readsDSN: Bool = true
    ) throws(ConfigurationErrors) -> LoadedConfiguration {
        let document = YAMLDocument.read(bytes, file: file)
        let collector = DiagnosticCollector(file: file, errors: document.errors)
        // Without a tree nothing can be said about keys: reporting them as missing would mislead.
        guard let root = document.node else { throw ConfigurationErrors(file, collector.errors) }
        for position in ConfigurationRedaction.marks(in: root) {
            collector.error(
                "a secret was redacted from this file in the backup", at: position,
                hint: "replace \(Redactor.mark) with the secret")
        }
        let configuration = ConfigurationReader(collector: collector, tokenFiles: tokenFiles, readsDSN: readsDSN).read(root)
        guard collector.errors.isEmpty, let configuration else {
            throw ConfigurationErrors(file, collector.errors.map { namingNoBreakSpace($0, in: bytes) })
        }
        let warnings = collector.warnings.sorted { $0.position < $1.position }
        return LoadedConfiguration(configuration: configuration, warnings: warnings, positions: collector.positions)
    }

    /// In a key, a value or the indentation, one is valid YAML with another meaning.
    private static func namingNoBreakSpace(_ error: Diagnostic, in bytes: [UInt8]) -> Diagnostic {
        guard let cause = NoBreakSpace.hint(line: error.line, in: bytes) else { return error }
        var named: Diagnostic = error
        named.hint = error.hint.map { "\(cause); otherwise: \($0)" } ?? cause
        return named
    }

    /// The file to read: what an option names, else `PGBASTION_CONFIG`, else the default. Daemon and client agree on it.
    package static func path(option: String?, environment: [String: String]) -> String {
        let named = environment["PGBASTION_CONFIG"].flatMap { $0.isEmpty ? nil : $0 }
        return option ?? named ?? NodeConfiguration.defaultPath
    }
}

/// How `api.auth_token_file` is read.
package enum TokenFileAccess {
    case skip
    case read((_ path: String) throws(FileProblem) -> [UInt8])

    /// Limit: 64 KiB.
    package static var standard: TokenFileAccess {
        .read { path throws(FileProblem) in try Files.wholeFile(at: path, limit: 1 << 16) }
    }
}
