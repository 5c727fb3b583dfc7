/// Keys of released versions that this one accepts and does not act on.
extension ConfigurationKey {
    static let withoutEffect: [ConfigurationKey] = [
        unused("raft.log_level", .logLevel, standard: "warn", "all lines follow log.level; another value than WARN gives a warning"),
        unused("tracing.enabled", .flag, standard: "false", "this version exports no traces; true gives a warning"),
        unused("tracing.exporter", .text),
        unused("tracing.endpoint", .freeText),
        unused("tracing.service_name", .text),
        unused("tracing.sample_rate", .share),
        unused("tracing.insecure", .flag, standard: "false"),
        ignored("memberlist.bind_port", "remove the section; members talk over raft.bind_port only"),
        ignored("raft.heartbeat_timeout", "use raft.heartbeat_interval"),
        ignored("postgresql.health_max_backoff", "use postgresql.health_interval; local checks keep their interval"),
        ignored("postgresql.health_backoff_multiplier", "use postgresql.health_interval; local checks keep their interval"),
        ignored("failover.quorum_loss_timeout", "use failover.primary_lease"),
    ]

    /// Checked and shown like others, so that a file for another version is not damaged unseen.
    private static func unused<Value>(
        _ name: String, _ kind: ValueKind<Value>, standard: String? = nil, _ help: String = "as tracing.enabled says"
    ) -> ConfigurationKey {
        let text = ValueKind<String?>(expected: kind.expected, form: kind.form, isFreeText: kind.isFreeText) {
            kind.read($0).map { kind.show($0)?.text }
        } show: {
            ($0 ?? standard).map { ShownValue(text: $0) }
        }
        return ConfigurationKey(name, \.unused[name], text, "without effect: \(help)", .withoutEffect)
    }

    /// Any value is accepted, with a warning.
    private static func ignored(_ name: String, _ replacement: String) -> ConfigurationKey {
        let anything = ValueKind<String>(expected: "a text", form: .text) { reader in
            reader.collector.warning(about: name, "\"\(name)\" has no effect", hint: replacement)
            return nil
        } show: { _ in
            nil
        }
        return ConfigurationKey(checked: name, anything, "without effect", .withoutEffect, replacement: replacement)
    }
}

extension ValueKind where Value == String {
    fileprivate static var share: ValueKind {
        ValueKind("a number from 0 to 1", .number(0...1)) { text, _ in Double(text).flatMap { (0...1).contains($0) ? text : nil } }
    }
}
