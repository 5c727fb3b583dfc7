import ClusterModel

/// A new API token for every node, as the last part of `secrets rotate`.
struct TokenReplacement {
    /// 256 bits in hexadecimal, as `config init` makes it.
    let token: String = (0..<64).map { _ in String(Int.random(in: 0..<16), radix: 16) }.joined()

    /// - Parameter statuses: Of `members`, in the order of their names.
    static func check(members: [NodeName], statuses: [RotationStatus]) throws(BastionError) {
        let unable: [String] = zip(members.sorted(), statuses).filter { $1.canReplaceToken == false }.map(\.0.rawValue)
        guard !unable.isEmpty else { return }
        throw .refusal(
            "api_token.replaceable", "the daemon of \(unable.joined(separator: ", ")) cannot replace its API token",
            "upgrade it, or give it an api.auth_token_file that the service user may write")
    }

    /// - Returns: The nodes that still use the old token, each with the reason.
    func install(on members: [NodeName], in context: OperationContext) async -> [String] {
        var failures: [NodeName: String] = [:]
        for request in [NodeRequest.inspect(.rotation(.replaceToken(token))), .reload] {
            for case (let node, .failure(let error)) in await context.askAll(members, request, limit: .seconds(10)) {
                failures[node] = failures[node] ?? error.message
            }
        }
        return failures.map { "\($0.key): \($0.value)" }.sorted()
    }
}
