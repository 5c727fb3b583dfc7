/// Where this node's certificates lie, from the first start of a daemon on.
package struct CertificateFiles: Sendable, Hashable {
    package let folder: String
    /// The node's certificate, followed by that of the authority which signed it.
    package var certificate: String { folder + "/node.crt" }
    package var key: String { folder + "/node.key" }
    /// Every authority that is trusted now.
    package var authorities: String { folder + "/authority.crt" }
    /// The authority that signs, with its certificate.
    package var authorityKey: String { folder + "/authority.key" }

    package init(stateDirectory: String) { folder = stateDirectory + "/certificates" }
}
