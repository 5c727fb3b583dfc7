import ClusterModel
import ConfigFiles
import Glibc
import Host
import Operations
import Runbooks

/// Runbook files of this machine.
package enum RunbookFiles {
    /// The node's own.
    static let installed = ["/etc/pgbastion/runbooks.d", "/usr/share/pgbastion/runbooks", "/usr/local/share/pgbastion/runbooks"]
    /// Where runbooks are looked for, beside `--dir`.
    package static let directories = installed + ["runbooks"]
    /// Stands for the runbooks in the program, which count only where none of `directories` has them.
    private static let builtIn: String = "(built in)"

    package static var sources: RunbookSources {
        RunbookSources(
            directories: directories + [builtIn], list: { names(in: $0) }, read: { path throws(BastionError) in try read(path) },
            parse: { parse($0) })
    }

    private static func names(in directory: String) -> [String] {
        guard directory == builtIn else { return Files.names(in: directory) }
        return Array(Set(BuiltInRunbooks.files.keys).subtracting(directories.flatMap(Files.names)))
    }

    /// Limit: so many errors are told to `doctor`.
    private static let mostErrors = 10

    /// What `doctor` says of the runbooks in these directories.
    package static func facts(in directories: [String]) -> RunbookFacts {
        var facts = RunbookFacts()
        var sources = sources
        sources.directories = directories
        do throws(BastionError) {
            let library = try RunbookLibrary(sources)
            facts.count = library.entries.count
            let environment = LintEnvironment(runbooks: library.runbooks)
            let findings = library.entries.flatMap { RunbookLint.check($0.file.reading, file: $0.file.path, in: environment).diagnostics }
            facts.errors = findings.filter { $0.severity == .error }.prefix(mostErrors).map { DiagnosticText.text($0) }
        } catch {
            facts.errors = [error.detail.map { "\(error.message): \($0)" } ?? error.message]
        }
        return facts
    }

    package static func parse(_ bytes: [UInt8]) -> YAMLReading {
        YAMLDocument.read(bytes, limits: YAMLLimits(bytes: RunbookSources.largestFile, scalarBytes: RunbookSources.largestScalar))
    }

    /// Limit: 8 MiB, also of state documents and parameters.
    private static let largest = 8 << 20

    private static func read(_ path: String) throws(BastionError) -> [UInt8] {
        if path.hasPrefix(builtIn + "/"), let text = BuiltInRunbooks.files[Paths.name(of: path)] { return Array(text.utf8) }
        let bytes: [UInt8]
        do { bytes = try Files.bytes(of: path, limit: largest + 1) } catch {
            if error.number == ENOENT { throw BastionError(.notFound, "there is no file \"\(path)\"") }
            throw BastionError(
                .io, "cannot read \"\(path)\"", detail: error.text,
                hint: error.number == EISDIR ? "name the files in it: \(path)/*.yaml" : nil)
        }
        guard bytes.count <= largest else { throw BastionError(.invalidData, "the file \"\(path)\" has more than \(largest >> 20) MiB") }
        return bytes
    }
}
