/// How a server lets the proxies log in for the clients of `trust` rules, without trusting the other accounts on their machines.
package enum ProxyTrust: Sendable, Hashable {
    /// The proxy shows its node's certificate.
    case certified
    /// The server cannot verify that certificate, so these rules are not copied.
    case unavailable
    /// By the address alone, while a member runs 1.2, whose proxy shows no certificate.
    case byAddress

    package static let option: String = "clientcert=verify-ca"

    static let refusal: String =
        "PostgreSQL does not extend this `trust` to the proxy, whose certificate it can verify only with ssl on and without your own "
        + "ssl_ca_file; add a rule for the members' addresses"
}
