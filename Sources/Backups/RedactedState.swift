import AccessRules
import ClusterModel
import Digests
import FailoverCore
import LocalNode
import NodeCore

/// The cluster state as an archive stores it.
///
/// Safety: a managed setting with a secret is removed, not masked. No version of `restore` can then hand PostgreSQL an
/// `archive_command` or a signing key that contains `Redactor.mark`.
struct RedactedState {
    package private(set) var state: ClusterState
    /// Canonical JSON of `state`.
    package private(set) var bytes: [UInt8]
    /// The digest before redaction.
    let originalSHA256: String
    /// Redacted text by setting name.
    let removedSettings: [String: String]

    package init(_ original: ClusterState) throws(BastionError) {
        let redactor = Redactor()
        let settings = original.postgresParameters?.values ?? [:]
        removedSettings = redactor.redact(settings: settings).filter { settings[$0.key] != $0.value }
        state = original
        do {
            bytes = try StateCodec.canonical(original)
            originalSHA256 = SHA256.hex(bytes)
            // Reasons, event texts and runbook parameters are typed by operators and can contain secrets too.
            var rest = original
            rest.accessRules?.text = nil
            let plain = try StateCodec.canonical(rest)
            let document = try JSONParser.parse(plain, maximumDepth: 4 * JSONParser.maximumDepth)
            let redacted = redactor.redact(json: document, judgingNames: false).canonicalBytes
            let rules = original.accessRules?.text?.redacted
            guard redacted != plain || !removedSettings.isEmpty || rules != original.accessRules?.text else { return }
            state = try StateArchive.state(redacted)
            state.accessRules?.text = rules
            for name in removedSettings.keys { state.postgresParameters?.values[name] = nil }
            bytes = try StateCodec.canonical(state)
        } catch {
            throw BastionError(.internal, "the cluster state cannot be written as JSON", detail: "\(error)")
        }
    }
}
