import ClusterModel
import ConfigFiles
import Host

/// What the local commands about configuration files need.
package enum ConfigurationEntry {
    package static func path(option: String?, environment: [String: String]) -> String {
        ConfigurationFile.path(option: option, environment: environment)
    }

    /// For a command that works on a node. A workstation has no file to correct.
    package static func load(_ path: String, tokenFiles: TokenFileAccess = .standard) throws(BastionError) -> LoadedConfiguration {
        do throws(ConfigurationErrors) { return try ConfigurationFile.load(path: path, tokenFiles: tokenFiles) } catch {
            guard path == NodeConfiguration.defaultPath, Files.isMissing(path) else { throw error.bastionError }
            throw BastionError(
                .invalidConfiguration, "this machine is not a node: it has no \"\(path)\"",
                hint: "run the command on a node, or name a node's file with --config")
        }
    }

    package struct Findings: Sendable {
        /// One line each; empty when the file can be used.
        package var errors: [String]
        package var warnings: [String]
    }

    package static func validate(_ path: String) -> Findings {
        do throws(ConfigurationErrors) {
            let loaded: LoadedConfiguration = try ConfigurationFile.load(path: path)
            let problem: String? = CommonSecretCheck(configuration: loaded.configuration).problem
            return Findings(errors: problem.map { ["\(path): \($0)"] } ?? [], warnings: loaded.warnings.map { "\($0)" })
        } catch {
            return Findings(errors: error.diagnostics.map { "\($0)" }, warnings: [])
        }
    }

    package struct Line: Sendable {
        package var key: String
        /// Secrets are hidden.
        package var value: String
        /// `FILE:LINE`, `from KEY` or `default`.
        package var origin: String
    }

    /// - Parameter effective: Also keys that the file does not give.
    package static func show(_ path: String, effective: Bool) throws(BastionError) -> [Line] {
        let loaded: LoadedConfiguration = try load(path)
        return loaded.configuration.settings.filter { effective || loaded.isWritten($0.key) }.map {
            Line(key: $0.key, value: $0.value, origin: loaded.origin(of: $0.key, file: path).description)
        }
    }

    package static var schema: String { ConfigurationSchema.text }
}
