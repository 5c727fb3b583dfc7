import ClusterModel

/// `pgbackrest`, or `{name: own, command: [/usr/local/bin/restore, "{data_dir}"], time_limit: 6h}`.
extension ValueKind where Value == CopyMethod {
    static var method: ValueKind {
        let names = CopyMethod.presetNames.joined(separator: ", ")
        return ValueKind(expected: "\(names), or a command with a name", form: .method, isFreeText: true) {
            MethodReader(name: $0.name, collector: $0.collector).method($0.node)
        } show: {
            ShownValue(text: $0.shown(hidingSecrets: true), secret: Secret($0.shown(hidingSecrets: false)))
        }
    }
}

extension ValueKind where Value == [CopyMethod] {
    static var methods: ValueKind {
        let one = ValueKind<CopyMethod>.method
        return ValueKind(expected: one.expected, form: one.form, isList: true, isFreeText: true) { reader in
            let elements = reader.node.elements ?? [reader.node]
            let methods = elements.compactMap { MethodReader(name: reader.name, collector: reader.collector).method($0) }
            return methods.count == elements.count ? methods : nil
        } show: { methods in
            func text(_ hides: Bool) -> String {
                let all = methods.map { $0.shown(hidingSecrets: hides) }
                return all.count == 1 ? all[0] : "[\(all.joined(separator: ", "))]"
            }
            return ShownValue(text: text(true), secret: Secret(text(false)))
        }
    }
}

private struct MethodReader {
    let name: String
    let collector: DiagnosticCollector

    private static let keys = ["name", "source", "command", "time_limit", "restore_command"]

    func method(_ node: YAMLNode) -> CopyMethod? {
        guard let entries = node.entries else { return known(node) }
        for entry in entries where !MethodReader.keys.contains(entry.key) {
            collector.error(
                "unknown key \"\(name).\(Diagnostic.excerpt(entry.key))\"", at: entry.position,
                hint: "known keys: \(MethodReader.keys.joined(separator: ", "))")
            return nil
        }
        guard let name = text("name", node, required: true), let command = command(node) else { return nil }
        var method = CopyMethod(name: name, command: command)
        if command.isEmpty {
            guard let preset = preset(name, node) else { return nil }
            method = preset
        }
        if let given = text("restore_command", node) { method.restoreCommand = given }
        if let limit = node["time_limit"] {
            guard let read = ValueKind<Duration>.duration(.seconds(1) ... .seconds(30 * 86_400)).read(reader(limit)) else { return nil }
            method.timeLimit = read
        }
        return isUnderstood(method, node) ? method : nil
    }

    private func known(_ node: YAMLNode) -> CopyMethod? {
        // Its machine is not known by the name alone.
        if node.text == "barman" { return preset("barman", node) }
        return reader(node).value(ValueKind<CopyMethod>.method.expected) { text, _ in
            text == CopyMethod.nothingElse.name ? CopyMethod.nothingElse : CopyMethod.preset(text)
        }
    }

    private func preset(_ name: String, _ node: YAMLNode) -> CopyMethod? {
        let source = text("source", node)
        // It stands in a command for a shell as well.
        if let source, !source.utf8.allSatisfy({ CopyMethod.isPlain($0) }) {
            collector.error("the source of method \"\(name)\" contains shell metacharacters", at: node.position)
            return nil
        }
        if let preset = CopyMethod.preset(name, source: source) { return preset }
        let isBarman = name == "barman"
        collector.error(
            isBarman ? "method \"barman\" needs its machine" : "method \"\(Diagnostic.excerpt(name))\" has no command", at: node.position,
            hint: isBarman
                ? "write {name: barman, source: barman@backup.example.org}"
                : "give one, such as command: [/usr/local/bin/restore, \"{data_dir}\"]")
        return nil
    }

    /// Empty when the method is known by its name.
    private func command(_ node: YAMLNode) -> [String]? {
        guard let given = node["command"] else { return [] }
        guard let words = reader(given).list("a text", { text, _ in text }), let program = words.first else { return nil }
        guard program.hasPrefix("/") || !program.contains("/"), !program.isEmpty else {
            collector.error(
                "\"\(name)\" runs \"\(Diagnostic.excerpt(FreeText.shown(command: program)))\"", at: given.position,
                hint: "give an absolute path, or a name that is in /usr/bin")
            return nil
        }
        return words
    }

    private func isUnderstood(_ method: CopyMethod, _ node: YAMLNode) -> Bool {
        for text in method.command + [method.restoreCommand ?? ""] {
            guard let unknown = CopyMethod.unknownPlaceholder(in: text) else { continue }
            let known = CopyMethod.Placeholder.allCases.map { "{\($0.rawValue)}" }.joined(separator: " ")
            collector.error(
                "\"{\(Diagnostic.excerpt(unknown))}\" of method \"\(method.name)\" is not a known placeholder", at: node.position,
                hint: "known: \(known)")
            return false
        }
        return true
    }

    private func text(_ key: String, _ node: YAMLNode, required: Bool = false) -> String? {
        guard let value = node[key] else {
            if required { collector.error("a method of \"\(name)\" has no \(key)", at: node.position) }
            return nil
        }
        return reader(value).value("a text") { text, _ in text.isEmpty ? nil : text }
    }

    private func reader(_ node: YAMLNode) -> ValueReader { ValueReader(name: name, node: node, collector: collector) }
}

extension CopyMethod {
    /// As it would be written; what is known by its name, by that.
    fileprivate func shown(hidingSecrets: Bool) -> String {
        guard self != CopyMethod.preset(name), self != .nothingElse else { return name }
        let hides: Bool = hidingSecrets && !isPreset
        let words: String = (hides ? FreeText.shown(arguments: command) : command).map(CopyMethod.quoted).joined(separator: ", ")
        var parts = ["name: \(CopyMethod.quoted(name))", "command: [\(words)]"]
        if timeLimit != CopyMethod.usualLimit { parts.append("time_limit: \(TypedQuantity.text(timeLimit))") }
        if let restoreCommand {
            parts.append("restore_command: \(CopyMethod.quoted(hides ? FreeText.shown(command: restoreCommand) : restoreCommand))")
        }
        return "{\(parts.joined(separator: ", "))}"
    }

    fileprivate static func isPlain(_ byte: UInt8) -> Bool {
        (byte >= 48 && byte <= 57) || (byte | 0x20 >= 97 && byte | 0x20 <= 122) || "-_./@=".utf8.contains(byte)
    }

    private static func quoted(_ text: String) -> String {
        text.utf8.allSatisfy(isPlain) && !text.isEmpty
            ? text : "\"" + text.escaping("\"\\", with: "\\") + "\""
    }
}
