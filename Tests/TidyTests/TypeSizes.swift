/// The size of each type in `Sources`: the lines of code in its declaration and in all extensions of the same module.
///
/// Comments and blank lines do not count. A nested type is measured on its own.
enum TypeSizes {
    static let limit: Int = 400

    /// Tables, which grow by an independent row for each key or check.
    private static let tables: Set<String> = ["ConfigFiles.ConfigurationKey", "Operations.DiagnosisCheck", "Operations.NamedCheck"]

    /// Types above the limit, which may shrink but not grow. Add none: move a job, with its state, into a type of its own.
    static let recorded: [String: Int] = [
        "ConfigFiles.ConfigurationReader": 449,
        "FailoverCore.ClusterState": 1439,
        "FailoverCore.FailoverPolicy": 1056,
        "FailoverCore.GuardCore": 843,
        "FailoverCore.NodeAgent": 1149,
        "NodeCore.BastionNode": 1328,
        "ProxyServer.Session": 466,
        "RaftCore.RaftNode": 814,
        "Runbooks.EvaluationScope": 437,
        "Runbooks.LintWalk": 482,
        "Runbooks.RunEngine": 1227,
    ]

    /// - Returns: Lines by `Module.Type`.
    static func measure(_ files: [SourceFile]) -> [String: Int] {
        var sizes: [String: Int] = [:]
        for file in files {
            guard let module = file.target else { continue }
            var depth: Int = 0
            var enclosing: [(name: String, depth: Int)] = []
            for line in file.code where line.utf8.contains(where: { $0 != UInt8(ascii: " ") }) {
                if let name = declaredType(in: line) { enclosing.append(("\(enclosing.last?.name ?? module).\(name)", depth)) }
                if let type = enclosing.last { sizes[type.name, default: 0] += 1 }
                let closed: Int = line.utf8.count { $0 == UInt8(ascii: "}") }
                depth += line.utf8.count { $0 == UInt8(ascii: "{") } - closed
                if closed > 0 { enclosing.removeAll { $0.depth >= depth } }
            }
        }
        return sizes
    }

    /// One message for each type that is too large and for each stale entry, with the line of the table that is concerned.
    static func violations(sizes: [String: Int], recorded: [String: Int]) -> [String] {
        Set(sizes.keys).union(recorded.keys).subtracting(tables).sorted().compactMap { name in
            let size: Int = sizes[name] ?? 0
            if let entry = recorded[name], size <= limit {
                return "\(name) \(size == 0 ? "is gone" : "is within the limit"); remove from TypeSizes.recorded: \"\(name)\": \(entry),"
            }
            let allowed: Int = recorded[name] ?? limit
            guard size > allowed else { return nil }
            return "\(name) has \(size) lines of code, more than \(allowed); instead: move a job into a type of its own. "
                + "Its line in TypeSizes.recorded would be: \"\(name)\": \(size),"
        }
    }

    private static let keywords: Set<Substring> = ["struct", "class", "enum", "actor", "protocol", "extension"]
    private static let modifiers: Set<Substring> = [
        "public", "package", "internal", "fileprivate", "private", "final", "indirect", "nonisolated",
    ]

    /// The name of the type that this line begins to declare or extend.
    private static func declaredType(in line: String) -> Substring? {
        let words = line.utf8.split(separator: UInt8(ascii: " ")).lazy.map { Substring($0) }
        let rest: [Substring] = Array(words.drop { modifiers.contains($0) || $0.hasPrefix("@") }.prefix(2))
        guard rest.count == 2, keywords.contains(rest[0]) else { return nil }
        // `class func` and `actor = other` declare no type.
        guard rest[0] == "extension" || rest[1].first?.isUppercase == true else { return nil }
        return rest[1].prefix { !":<{".contains($0) }
    }
}
