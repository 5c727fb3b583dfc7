import ClusterModel
import ConfigFiles
import Glibc

/// Reads Patroni's local configuration as Patroni does: a file or a directory of files, then the `PATRONI_*` variables.
///
/// - Source: Patroni manual, "YAML Configuration Settings" and "Environment Configuration Settings".
enum PatroniConfiguration {
    /// Where packages put it.
    static let usualPaths: [String] = ["/etc/patroni/config.yml", "/etc/patroni/patroni.yml", "/etc/patroni.yml"]
    /// Sections that name the distributed configuration store.
    static let stores: Set<String> = ["etcd", "etcd3", "consul", "zookeeper", "exhibitor", "kubernetes", "raft"]

    /// - Parameter path: nil if only variables configure it.
    static func load(path: String?, environment: [String: String]) throws(BastionError) -> JSONValue {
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
        do throws(FileProblem) { return try SmallFile.read(file, limit: YAMLDocument.maximumBytes) } catch {
            let exists: Bool = access(file, F_OK) == 0 || errno == EACCES
            throw BastionError(
                exists ? .io : .notFound, "could not read \"\(file)\"", detail: error.reason,
                hint: exists ? "run the command as root" : "name Patroni's file or directory with --from")
        }
    }

    static func parse(_ bytes: [UInt8], file: String) throws(BastionError) -> JSONValue {
        let root: YAMLNode
        do throws(ConfigurationErrors) { root = try YAMLDocument.parse(bytes, file: file) } catch { throw error.bastionError }
        guard root.entries != nil || root.isNull else {
            throw BastionError(.invalidConfiguration, "\"\(file)\" is no Patroni configuration", detail: "It holds \(root.kind), not keys.")
        }
        return root.isNull ? .object([]) : value(of: root)
    }

    private static func files(at path: String) throws(BastionError) -> [String] {
        guard MachineInspection.status(path).map({ $0.st_mode & S_IFMT == S_IFDIR }) == true else { return [path] }
        let files: [String] = TextFiles.entries(path).filter { $0.hasSuffix(".yml") || $0.hasSuffix(".yaml") }.map { "\(path)/\($0)" }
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
            if node.isNull { return .null }
            if ["true", "yes", "on"].contains(text.lowercased()) { return .bool(true) }
            if ["false", "no", "off"].contains(text.lowercased()) { return .bool(false) }
            let isNumber: Bool = text.first?.isNumber == true && text.allSatisfy { $0.isNumber || $0 == "_" }
            return isNumber || (text.contains(".") && Double(text) != nil) || (text.hasPrefix("0x") && Double(text) != nil)
                ? .number(text) : .string(text)
        }
    }

    /// nil for a variable that Patroni does not read.
    private static func keys(ofVariable name: String) -> [String]? {
        guard name.hasPrefix("PATRONI_") else { return nil }
        let parts: [String] = name.dropFirst(8).lowercased().split(separator: "_", maxSplits: 1).map(String.init)
        guard let section = parts.first else { return nil }
        guard parts.count == 2 else { return ["name", "scope", "namespace"].contains(section) ? parts : nil }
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

    /// - Parameter path: Keys, separated by dots.
    func member(at path: String) -> JSONValue? { value(at: path.split(separator: ".").map(String.init)) }

    /// nil also for an empty text.
    func text(at path: String) -> String? { member(at: path)?.scalarText.flatMap { $0.isEmpty ? nil : $0 } }

    /// Sections are merged, other values are replaced, and null deletes a key.
    fileprivate mutating func patch(with other: JSONValue) {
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
