import ClusterModel

/// Says of each value in a configuration file or a runbook whether it is `FreeText`, and what remains of it.
struct FreeTextRules {
    let purpose: ConfigurationRedaction.Purpose

    /// What stays of some scalars, and the words that were taken out.
    struct Verdict {
        var texts: [(node: YAMLNode, text: String)] = []
        var words: [String] = []

        static func + (first: Verdict, second: Verdict) -> Verdict {
            Verdict(texts: first.texts + second.texts, words: first.words + second.words)
        }
    }

    /// The value of a key that the key table marks as free text.
    func verdict(on node: YAMLNode, of key: ConfigurationKey) -> Verdict {
        switch key.form {
        case .settings: (node.entries ?? []).reduce(node.entries == nil ? values(in: node) : Verdict()) { $0 + setting($1.key, $1.value) }
        case .method: (node.elements ?? [node]).reduce(Verdict()) { $0 + method($1) }
        default: key.isList ? command(node, mayBePlain: false) : values(in: node)
        }
    }

    /// Every text within `node`.
    func values(in node: YAMLNode) -> Verdict {
        if let inner = node.elements ?? node.entries?.map(\.value) { return inner.reduce(Verdict()) { $0 + values(in: $1) } }
        guard let text = node.text, !node.isNull, !Self.isReference(text), FreeText.shown(value: text) != text else { return Verdict() }
        return Verdict(texts: [(node, Redactor.mark)], words: FreeText.words(of: text))
    }

    /// The commands, environment and parameters anywhere in a runbook.
    func runbook(_ node: YAMLNode) -> Verdict {
        if let elements = node.elements { return elements.reduce(Verdict()) { $0 + runbook($1) } }
        return (node.entries ?? []).reduce(Verdict()) { verdict, entry in
            switch entry.key {
            case "exec", "command": verdict + command(entry.value, mayBePlain: false)
            case "env", "environment", "params": verdict + values(in: entry.value)
            case "default" where node["type"]?.text ?? "string" == "string": verdict + values(in: entry.value)
            case "settings": (entry.value.elements ?? [entry.value]).reduce(verdict) { $0 + assignment($1) }
            default: verdict + runbook(entry.value)
            }
        }
    }

    private func method(_ node: YAMLNode) -> Verdict {
        // `config init --join` writes a preset in full.
        let arguments: [String] = node["command"]?.elements?.map { $0.text ?? "" } ?? []
        let method: CopyMethod = CopyMethod(
            name: node["name"]?.text ?? "", command: arguments, restoreCommand: node["restore_command"]?.text)
        let isKept: Bool = purpose == .backup && method.isPreset
        return (node.entries ?? []).reduce(Verdict()) { verdict, entry in
            switch entry.key {
            case "name", "source", "time_limit": verdict
            case "command": isKept ? verdict : verdict + command(entry.value, mayBePlain: true)
            case "restore_command": isKept ? verdict : verdict + setting(entry.key, entry.value)
            default: verdict + values(in: entry.value)
            }
        }
    }

    private func command(_ node: YAMLNode, mayBePlain: Bool) -> Verdict {
        let elements: [YAMLNode] = node.elements ?? [node]
        let arguments: [String] = elements.compactMap(\.text)
        guard let program = arguments.first, arguments.count == elements.count else { return values(in: node) }
        if mayBePlain, purpose == .backup, PlainCommand.isPlain(arguments: arguments) { return Verdict() }
        let rest: [String] = arguments.dropFirst().map { Self.isReference($0) ? $0 : Redactor.mark }
        let shown: [String] = [Self.isReference(program) ? program : FreeText.shown(command: program)] + rest
        return Verdict(texts: zip(elements, shown).map { ($0, $1) }, words: FreeText.words(ofArguments: arguments))
    }

    private func setting(_ name: String, _ node: YAMLNode) -> Verdict {
        guard let value = node.text else { return values(in: node) }
        let archived: String = FreeText.archived(setting: name, value: value)
        let words: [String] = PostgresParameterRules.isCommand(name: name) ? FreeText.words(ofCommand: value) : FreeText.words(of: value)
        return Verdict(
            texts: [(node, purpose == .backup ? archived : FreeText.shown(setting: name, value: value))],
            words: archived == value ? [] : words)
    }

    /// `NAME=VALUE`, as `pgconfig.set` takes it.
    private func assignment(_ node: YAMLNode) -> Verdict {
        let parts: [String] = (node.text ?? "").split(separator: "=", maxSplits: 1).map(String.init)
        guard parts.count == 2 else { return values(in: node) }
        guard !Self.isReference(parts[1]) else { return Verdict() }
        return Verdict(texts: [(node, parts[0] + "=" + FreeText.archived(setting: parts[0], value: parts[1]))])
    }

    /// `${params.name}` in a runbook.
    private static func isReference(_ text: String) -> Bool { text.wholeMatch(of: /\$\{(params|steps|item)[a-z0-9_.-]*\}/) != nil }
}
