import ClusterModel
import ConfigFiles
import Digests
import FoundationEssentials
import Glibc
import Host
import Operations
import PostgresControl

/// A pgbastion program or Debian package on this machine, which is about to be checked or installed.
package struct ReleaseFile: Sendable {
    package let path: String
    package let bytes: Data
    package let sha256: String

    /// Limit: several times the size of the program.
    private static let maximumSize: Int = 256 << 20

    /// - Parameter expectedSHA256: In hex; nil accepts any content.
    package init(path: String, expectedSHA256: String?) throws(BastionError) {
        guard path.hasPrefix("/"), let status = FileStatus(of: path), status.kind == .file, status.size <= Self.maximumSize else {
            throw BastionError(
                .invalidRequest, "\"\(path)\" could not be run", detail: "It is not the absolute path of a file of at most 256 MiB.",
                hint: "give the absolute path of the new version's program or .deb")
        }
        do { bytes = Data(try Files.bytes(of: path)) } catch {
            throw BastionError(.io, "could not read \"\(path)\"", detail: error.text)
        }
        self.path = path
        sha256 = SHA256.hex([UInt8](bytes))
        if let expectedSHA256, expectedSHA256.lowercased() != sha256 {
            throw BastionError(
                .integrity, "\"\(path)\" does not have the expected SHA-256", detail: "Expected \(expectedSHA256), found \(sha256).",
                hint: "download the file again")
        }
    }

    package var isPackage: Bool { bytes.starts(with: "!<arch>\ndebian-binary".utf8) }

    /// The input of `upgrade-check` as a daemon takes it: `binary` is run here, because a daemon runs no program that a client names.
    package static func upgradeCheckInput(from input: JSONValue, configuration: String) async throws(BastionError) -> JSONValue {
        guard let path = input["binary"]?.string else { return input }
        let report: BinaryReport = try await ReleaseFile(path: path, expectedSHA256: input["sha256"]?.string).report(on: configuration)
        var prepared: JSONValue = input
        prepared.removeMember("sha256")
        prepared.setMember("binary_report", .string(String(decoding: try JSONText.encode(report), as: UTF8.self)))
        return prepared
    }

    private func report(on configuration: String) async throws(BastionError) -> BinaryReport {
        guard isPackage else { return try await report(of: path, on: configuration) }
        let places: [String] = TemporaryPlace.requested + ["/var/tmp"] + TemporaryPlace.shared
        let scratch = try ScratchDirectory(in: TemporaryPlace.choose(among: places))
        defer { scratch.delete() }
        let unpacked = try await ExternalTool(program: "dpkg-deb").run(["--extract", path, scratch.path + "/package"])
        guard unpacked.exitStatus == 0 else {
            throw BastionError(.invalidData, "could not unpack \"\(path)\"", detail: unpacked.errorLines.last)
        }
        return try await report(of: scratch.path + "/package/usr/bin/pgbastion", on: configuration)
    }

    private func report(of program: String, on configuration: String) async throws(BastionError) -> BinaryReport {
        let timeout: Duration = .seconds(30)
        guard let text = await OutsideProgram.output(program, ["version", "-o", "json"], within: timeout) else {
            throw BastionError(
                .invalidRequest, "\"\(path)\" could not be run", detail: "It was asked for `version -o json`.",
                hint: "check that it is executable, and built for this machine")
        }
        guard let data = try OperationEnvelope(parsing: Array(text.utf8)).data else {
            throw BastionError(.invalidData, "\"\(path)\" does not report its version")
        }
        let version: VersionOutput = try JSONText.decode(VersionOutput.self, from: data)
        let isWorkstation: Bool = NodeConfiguration.isWorkstation(configurationPath: configuration)
        let validation: [String] = ["config", "validate", configuration, "-o", "json"]
        let validated: String = isWorkstation ? "" : await OutsideProgram.text(program, validation, within: timeout) ?? ""
        let errors: [String] =
            try validated.isEmpty
            ? [] : OperationEnvelope(parsing: Array(validated.utf8)).data?["errors"]?.elements?.compactMap(\.string) ?? []
        var report: BinaryReport = BinaryReport(
            path: path, version: version.version, configVersion: version.configVersion, stateSchema: version.stateSchema,
            protocol: version.protocol, configErrors: errors, featureLevel: version.featureLevel ?? FeatureLevel.first)
        if isWorkstation { report.lacksConfiguration = true }
        return report
    }
}

extension NodeConfiguration {
    /// No configuration was named, and this user can read none: commands reach the cluster from outside.
    package static func isWorkstation(configurationPath path: String) -> Bool { path == defaultPath && !Files.isReadable(path) }
}
