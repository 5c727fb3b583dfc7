import ClusterModel
import ConfigFiles
import Glibc
import Host

/// Reads Patroni's local configuration as Patroni does: a file or a directory of files, then the `PATRONI_*` variables.
///
/// - Source: Patroni manual, "YAML Configuration Settings" and "Environment Configuration Settings".
enum PatroniConfiguration {
    /// Where packages put it.
    static let usualPaths: [String] = ["/etc/patroni/config.yml", "/etc/patroni/patroni.yml", "/etc/patroni.yml"]
    /// Sections that name the distributed configuration store.
    static let stores: Set<String> = ["etcd", "etcd3", "consul", "zookeeper", "exhibitor", "kubernetes", "raft"]
    /// The top-level keys that Patroni reads in a file.
    private static let sections: Set<String> = stores.union([
        "scope", "name", "namespace", "log", "restapi", "ctl", "bootstrap", "postgresql", "tags", "watchdog", "citus", "thread_pool_size",
        "thread_stack_size", "site",
    ])

    /// - Parameter path: nil if only variables configure it.
    package static func load(path: String?, environment: [String: String]) throws(BastionError) -> JSONValue {
        if path == nil, let text = environment["PATRONI_CONFIGURATION"] {
            return try parse(Array(text.utf8), file: "PATRONI_CONFIGURATION")
        }
        var result: JSONValue = .object([])
        if let path {
            for file in try files(at: path) { result.patch(with: try parse(try read(file: file), file: file)) }
        }
        for (name, value) in environment.sorted(by: { $0.key < $1.key }) where !value.isEmpty {
            if let keys = keys(ofVariable: name) { result.set(.string(value), at: keys) }
        }
        return result
    }

    static func read(file: String) throws(BastionError) -> [UInt8] {
        do throws(FileProblem) { return try Files.wholeFile(at: file, limit: YAMLDocument.maximumBytes) } catch {
            let exists: Bool = Files.isReachable(file) || errno == EACCES
            throw BastionError(
                exists ? .io : .notFound, "could not read \"\(file)\"", detail: error.reason,
                hint: exists ? "run the command as root" : "name Patroni's file or directory with --from")
        }
    }

    /// Top-level keys that only hold anchors are left out: their values count where the aliases are.
    static func parse(_ bytes: [UInt8], file: String) throws(BastionError) -> JSONValue {
        let document: (root: YAMLNode, anchorSections: Set<String>)
        do throws(ConfigurationErrors) { document = try YAMLDocument.parseForeign(bytes, file: file) } catch { throw error.bastionError }
        let root: YAMLNode = document.root
        guard root.entries != nil || root.isNull else {
            throw BastionError(
                .invalidConfiguration, "\"\(file)\" is not a Patroni configuration", detail: "It holds \(root.kind), not keys.")
        }
        let templates: Set<String> = document.anchorSections.subtracting(sections)
        return .object((value(of: root).members ?? []).filter { !templates.contains($0.name) })
    }

    private static func files(at path: String) throws(BastionError) -> [String] {
        guard FileStatus(of: path)?.kind == .directory else { return [path] }
        let files: [String] = Files.names(in: path).filter { $0.hasSuffix(".yml") || $0.hasSuffix(".yaml") }.map { "\(path)/\($0)" }
        guard !files.isEmpty else { throw BastionError(.notFound, "\"\(path)\" has no readable .yml or .yaml file") }
        return files
    }

    /// Patroni reads YAML 1.1, where `on` is a boolean and `010` is 8. A number keeps its spelling here.
    private static func value(of node: YAMLNode) -> JSONValue {
        switch node.content {
        case .invalid: return .null
        case .sequence(let elements): return .array(elements.map(value))
        case .mapping(let entries): return .object(entries.map { JSONValue.Member(name: $0.key, value: value(of: $0.value)) })
        case .scalar(let text, let isPlain):
            guard isPlain else { return .string(text) }
            if node.isNull || ["Null", "NULL"].contains(text) { return .null }
            if ["true", "True", "TRUE", "yes", "Yes", "YES", "on", "On", "ON"].contains(text) { return .bool(true) }
            if ["false", "False", "FALSE", "no", "No", "NO", "off", "Off", "OFF"].contains(text) { return .bool(false) }
            return isNumber(text) ? .number(text) : .string(text)
        }
    }

    /// Also `+5`, `1_000`, `0x1F`, `0b11` and `12:30`, which is in base 60.
    private static func isNumber(_ text: String) -> Bool {
        let digits: String = text.dropFirst(text.hasPrefix("+") || text.hasPrefix("-") ? 1 : 0).filter { $0 != "_" }
        guard !text.hasPrefix("_") else { return false }
        if digits.contains(".") || digits.hasPrefix("0x") { return Double(digits) != nil }
        if digits.hasPrefix("0b") { return Int(digits.dropFirst(2), radix: 2) != nil }
        let places: [Substring] = digits.split(separator: ":", omittingEmptySubsequences: false)
        return places.allSatisfy { !$0.isEmpty && $0.allSatisfy(\.isNumber) } && places.dropFirst().allSatisfy { Int($0) ?? 60 < 60 }
    }

    /// nil for a variable that Patroni does not read.
    private static func keys(ofVariable name: String) -> [String]? {
        guard name.hasPrefix("PATRONI_") else { return nil }
        let parts: [String] = name.dropFirst(8).lowercased().split(separator: "_", maxSplits: 1).map(String.init)
        guard let section = parts.first else { return nil }
        guard parts.count == 2 else { return ["name", "scope", "namespace", "site"].contains(section) ? parts : nil }
        if ["superuser", "replication", "rewind"].contains(section) { return ["postgresql", "authentication"] + parts }
        if section == "restapi", ["username", "password"].contains(parts[1]) { return [section, "authentication", parts[1]] }
        return stores.contains(section) || ["postgresql", "restapi", "ctl", "log", "citus"].contains(section) ? parts : nil
    }
}

/// Values as Patroni understands them.
extension JSONValue {
    /// A single value as text; nil for a list, a section and no value.
    var scalarText: String? {
        switch self {
        case .string(let text), .number(let text): text
        case .bool(let flag): flag ? "on" : "off"
        case .null, .array, .object: nil
        }
    }

    var isOn: Bool { ["on", "true", "yes", "1"].contains(scalarText?.lowercased() ?? "") }

    /// As a flag among the tags, except `nostream`. Patroni applies Python's `bool`, so any text but the empty one is true.
    var isSetTag: Bool {
        switch self {
        case .bool(let flag): flag
        case .string(let text): !text.isEmpty
        case .number(let text): Double(text.filter { $0 != "_" }) != 0
        case .null, .array, .object: false
        }
    }

    /// As a value of `synchronous_mode`.
    var isSynchronousMode: Bool { isOn || scalarText?.lowercased() == "quorum" }

    /// - Parameter path: Keys, separated by dots.
    func member(at path: String) -> JSONValue? { value(at: path.split(separator: ".").map(String.init)) }

    /// nil also for an empty text.
    package func text(at path: String) -> String? { member(at: path)?.scalarText.flatMap { $0.isEmpty ? nil : $0 } }

    /// Sections are merged, other values are replaced, and null deletes a key.
    mutating func patch(with other: JSONValue) {
        for member in other.members ?? [] {
            if member.value.isNull {
                removeMember(member.name)
            } else if var section = self[member.name], section.members != nil, member.value.members != nil {
                section.patch(with: member.value)
                setMember(member.name, section)
            } else {
                setMember(member.name, member.value)
            }
        }
    }
}
