import ClusterModel

/// Which token may run an operation.
extension OperationDefinition {
    /// - Parameters:
    ///   - given: Names of the fields that a request carries; some raise the risk.
    ///   - overrides: A check that is passed over makes the operation destructive.
    package func requiredRole(given: [String] = [], overrides: [String] = []) -> TokenRole {
        if name.hasPrefix("token.") { return .admin }
        // Whoever changes the access rules can become the superuser.
        if risk != .reads, name.hasPrefix("hba.") || name.hasPrefix("secrets.") { return .admin }
        return risk(given: given, overrides: overrides).requiredRole
    }

    /// The risk with these fields given.
    package func risk(given: [String], overrides: [String] = []) -> Risk {
        let raised = parameters.filter { given.contains($0.name) }.compactMap(\.raisesRiskTo)
        return ([risk] + raised + (overrides.isEmpty ? [] : [.destructive])).max() ?? risk
    }
}

extension OperationDefinition.Risk: Comparable {
    package static func < (a: Self, b: Self) -> Bool { allCases.firstIndex(of: a) ?? 0 < allCases.firstIndex(of: b) ?? 0 }

    package var requiredRole: TokenRole {
        switch self {
        case .reads: .read
        case .reversible, .disruptive: .operate
        case .destructive: .admin
        }
    }
}
