import ClusterModel

extension ValueKind where Value == [String: String] {
    /// PostgreSQL settings by name.
    ///
    /// - Parameter isLocal: They apply to one node, not to the cluster.
    static func settings(isLocal: Bool) -> ValueKind {
        ValueKind(expected: "a mapping of PostgreSQL settings to values", form: .settings, isFreeText: true) {
            SettingsReader(reader: $0, isLocal: isLocal).values
        } show: { values in
            let sorted: [(key: String, value: String)] = values.sorted { $0.key < $1.key }
            let plain: [String] = sorted.map { "\($0.key): \(JSONValue.string($0.value).indentedText)" }
            let shown: [String] = sorted.map {
                "\($0.key): \(JSONValue.string(FreeText.shown(setting: $0.key, value: $0.value)).indentedText)"
            }
            return ShownValue(text: "{\(shown.joined(separator: ", "))}", secret: shown == plain ? nil : Secret(plain.joined()))
        }
    }
}

extension ValueKind where Value == [String] {
    static var listenAddresses: ValueKind {
        .list(of: "an IP address, a host name or \"*\"", .pattern(#"^(\*|[0-9A-Za-z_.:\[\]-]+)$"#)) {
            $0 == "*" ? $0 : HostAddress($0)?.text
        }
    }

    static var initdbOptions: ValueKind {
        let list: ValueKind = .list(of: "an option of initdb, as --NAME or --NAME=VALUE", .pattern("^--[a-z]")) {
            $0.hasPrefix("--") ? $0 : nil
        }
        return ValueKind(expected: list.expected, form: list.form, isList: true) { reader in
            guard let options = list.read(reader) else { return nil }
            guard let refused = options.first(where: { !InitdbOption.isAllowed($0) }) else { return options }
            reader.collector.error(
                about: reader.name,
                "\(reader.name) cannot have \"\(Diagnostic.excerpt(String(refused.prefix { $0 != "=" })))\" in this form",
                hint: "allowed: \(InitdbOption.allowed.joined(separator: " "))")
            return nil
        } show: {
            list.show($0)
        }
    }
}

/// The options of `initdb` that leave the directories, the superuser's name and durability to pgbastion.
package enum InitdbOption {
    fileprivate static let allowed: [String] = [
        "--allow-group-access", "--auth=", "--auth-host=", "--auth-local=", "--builtin-locale=", "--data-checksums", "--encoding=",
        "--icu-locale=", "--icu-rules=", "--lc-collate=", "--lc-ctype=", "--lc-messages=", "--lc-monetary=", "--lc-numeric=", "--lc-time=",
        "--locale=", "--locale-provider=", "--no-data-checksums", "--no-locale", "--pwfile=", "--text-search-config=", "--wal-segsize=",
    ]

    package static func isAllowed(_ option: String) -> Bool { allowed.contains { $0.hasSuffix("=") ? option.hasPrefix($0) : option == $0 } }
}

private struct SettingsReader {
    /// Limits: half of what the cluster state takes.
    private static let maximumCount: Int = 256
    private static let maximumBytes: Int = 32 << 10

    let reader: ValueReader
    let isLocal: Bool

    /// nil if something is wrong, which is reported.
    var values: [String: String]? {
        guard let entries = reader.node.entries else {
            reader.collector.error(about: reader.name, "\"\(reader.name)\" must hold \"setting: value\" lines, not \(reader.node.kind)")
            return nil
        }
        var values: [String: String] = [:]
        for entry in entries {
            let name: String = entry.key.lowercased()
            let key: String = "\(reader.name).\(Diagnostic.excerpt(entry.key))"
            reader.collector.notePosition(of: key, entry.position)
            let valueReader: ValueReader = ValueReader(name: key, node: entry.value, collector: reader.collector)
            guard let value: String = valueReader.value("a text", { text, _ in text }) else { continue }
            if values[name] != nil {
                reader.collector.error(about: key, "\(key) is given twice")
            } else if let (problem, hint) = objection(name: name, value: value) {
                reader.collector.error(about: key, "\(key): \(problem)", hint: hint)
            } else {
                values[name] = value
            }
        }
        let bytes: Int = values.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count }
        guard values.count <= Self.maximumCount, bytes <= Self.maximumBytes else {
            reader.collector.error(
                about: reader.name, "\(reader.name) has more than \(Self.maximumCount) settings or \(Self.maximumBytes) bytes")
            return nil
        }
        return values.count == entries.count ? values : nil
    }

    private func objection(name: String, value: String) -> (problem: String, hint: String?)? {
        let scope: SettingScope = SettingScope(name: name)
        if scope == .node, !isLocal { return ("it is a setting of one node", "move it to postgresql.local_parameters") }
        if isLocal, PostgresParameterRules.commandLine.contains(name) {
            return ("it must be the same on every node", "move it to postgresql.parameters, or use `pgbastion pgconfig set`")
        }
        if scope == .reserved || !PostgresParameterRules.isName(name), let refusal = PostgresParameterRules.refusal(of: name) {
            return (refusal, ["port", "listen_addresses"].contains(name) ? "use the key postgresql.\(name)" : "remove it")
        }
        return PostgresParameterRules.problem(with: value, of: name).map { ($0, nil) }
    }
}
