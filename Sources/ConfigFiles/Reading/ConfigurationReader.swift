import ClusterModel

/// Turns the mapping of a configuration file into a `NodeConfiguration`, and gathers every error on the way.
///
/// Each value is read by its row (`ConfigurationKey`). What follows from several keys is in `ConfigurationReader+Derived.swift`, what
/// must fit together in `ConfigurationReader+Checks.swift`.
struct ConfigurationReader {
    let collector: DiagnosticCollector
    let tokenFiles: TokenFileAccess
    let readsDSN: Bool

    /// The configuration; complete only when the collector has no errors afterwards.
    func read(_ root: YAMLNode) -> NodeConfiguration? {
        guard var result = NodeConfiguration.blank else { return nil }
        read(root, path: "", into: &result)
        require("node.name", hint: "add it under \"node:\", such as name: node1")
        require("node.address", hint: "add the address at which the other nodes reach this one")
        derive(&result, root)
        check(result)
        return result
    }

    private func read(_ section: YAMLNode, path: String, into result: inout NodeConfiguration) {
        guard !section.isNull, section.content != .invalid else { return }
        guard let entries = section.entries else {
            let what = path.isEmpty ? "the file" : "\"\(path)\""
            return collector.error("\(what) must hold \"key: value\" lines, not \(section.kind)", at: section.position)
        }
        open(path, in: &result)
        let names = ConfigurationKey.names[path] ?? []
        for entry in entries where !collector.isFull {
            let name = path.isEmpty ? entry.key : "\(path).\(entry.key)"
            guard names.contains(entry.key) else {
                reportUnknown(entry, name, among: names)
                continue
            }
            if name == "postgresql.connect_dsn", !readsDSN { continue }
            if let key = ConfigurationKey.named[name] {
                collector.notePosition(of: name, entry.value.isNull ? entry.position : entry.value.position)
                key.read(ValueReader(name: name, node: entry.value, collector: collector), &result)
            } else {
                collector.notePosition(of: name, entry.position)
                read(entry.value, path: name, into: &result)
            }
        }
    }

    /// A section that may be absent is there with its first key.
    private func open(_ path: String, in result: inout NodeConfiguration) {
        switch path {
        case "vip": result.vip = .init()
        case "postgresql": result.postgresql = .init()
        case "standby_cluster": result.standbyCluster = .init()
        default: break
        }
    }

    private func reportUnknown(_ entry: YAMLEntry, _ name: String, among known: Set<String>) {
        let names = known.sorted()
        let near = NameSuggestion.closest(to: entry.key, among: names)
        let hint = near.map { "did you mean \"\($0)\"?" } ?? "known keys: \(names.joined(separator: ", "))"
        collector.error("unknown key \"\(Diagnostic.excerpt(name))\"", at: entry.position, hint: hint)
    }

    func require(_ key: String, hint: String) {
        guard !collector.isWritten(key) else { return }
        collector.error(about: key, "\"\(key)\" is missing", hint: hint)
    }
}

extension NodeConfiguration {
    /// What a file is read into. Name and address are those of no node: a file without them is refused.
    fileprivate static var blank: NodeConfiguration? {
        NodeName("unnamed").map { NodeConfiguration(name: $0, address: .loopback) }
    }
}
