import AccessRules
import ClusterModel
import Digests
import FailoverCore
import LocalNode
import NodeCore

/// The cluster state as an archive stores it.
///
/// Safety: a managed setting with a secret or `FreeText` is removed, not masked. No version of `restore` can then hand PostgreSQL an
/// `archive_command` or a signing key that contains `Redactor.mark`.
struct RedactedState {
    package private(set) var state: ClusterState
    /// Canonical JSON of `state`.
    package private(set) var bytes: [UInt8]
    /// The digest before redaction.
    let originalSHA256: String
    /// Redacted text by setting name.
    let removedSettings: [String: String]

    /// - Parameter keepsFreeText: The archive will be encrypted.
    package init(_ original: ClusterState, keepsFreeText: Bool = false) throws(BastionError) {
        let redactor = Redactor()
        let settings = original.postgresParameters?.values ?? [:]
        removedSettings = keepsFreeText ? [:] : Self.archived(settings).filter { settings[$0.key] != $0.value }
        state = original
        do {
            bytes = try StateCodec.canonical(original)
            originalSHA256 = SHA256.hex(bytes)
            // Reasons and event texts are typed by operators and can contain secrets too.
            var rest = original
            rest.accessRules?.text = nil
            rest.postgresParameters?.values = [:]
            if !keepsFreeText { rest.runs = rest.runs?.map(Self.withoutParameters) }
            let plain = try StateCodec.canonical(rest)
            let document = try JSONParser.parse(plain, maximumDepth: 4 * JSONParser.maximumDepth)
            let redacted = redactor.redact(json: document, judgingNames: false).canonicalBytes
            let rules = keepsFreeText ? original.accessRules?.text : original.accessRules?.text?.redacted
            let isChanged: Bool = redacted != plain || rest.runs != original.runs || rules != original.accessRules?.text
            guard isChanged || !removedSettings.isEmpty else { return }
            state = try StateArchive.state(redacted)
            state.accessRules?.text = rules
            state.postgresParameters?.values = settings.filter { [removedSettings] in removedSettings[$0.key] == nil }
            bytes = try StateCodec.canonical(state)
        } catch {
            throw BastionError(.internal, "the cluster state cannot be written as JSON", detail: "\(error)")
        }
    }

    /// For showing the state of an encrypted archive.
    static func withoutRulePasswords(_ bytes: [UInt8]) throws(BastionError) -> [UInt8] {
        var state: ClusterState = try StateArchive.state(bytes)
        guard let rules = state.accessRules?.text else { return bytes }
        state.accessRules?.text = rules.redacted
        do { return try StateCodec.canonical(state) } catch {
            throw BastionError(.internal, "the cluster state cannot be written as JSON", detail: "\(error)")
        }
    }

    private static func archived(_ settings: [String: String]) -> [String: String] {
        Dictionary(uniqueKeysWithValues: settings.map { ($0.key, FreeText.archived(setting: $0.key, value: $0.value)) })
    }

    /// The message of a run that failed can quote its parameters, its commands and their output.
    private static func withoutParameters(_ run: RunSummary) -> RunSummary {
        var run: RunSummary = run
        run.params = run.params.mapValues(FreeText.shown(value:))
        run.message = FreeText.shown(value: run.message)
        return run
    }
}
