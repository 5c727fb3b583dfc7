/// How a value is written, as far as one value alone can tell.
package enum ValueForm: Sendable, Hashable {
    case text
    case flag
    /// The only flag that is accepted.
    case constantFlag(Bool)
    case integer(ClosedRange<Int>)
    case number(ClosedRange<Int>)
    case duration
    case size
    /// A size, or `unlimited`.
    case rate
    case choice([String])
    /// A text that matches this regular expression (ECMA 262).
    case pattern(String)
    /// A mapping of the operator's own names to texts.
    case customTags
    /// A way to fill a data directory: its name, or a mapping (`MethodReader`).
    case method
    /// Names of PostgreSQL settings, each with one value.
    case settings

    static let path = ValueForm.pattern("^/")
    static let port = ValueForm.integer(1...65535)
    /// `vip.address`, `api.bind_address`: the characters of an IP address, with `/PREFIX` where it is allowed.
    static let ipAddress = ValueForm.pattern(#"^[0-9A-Fa-f:.%a-z]+(/[0-9]{1,3})?$"#)
}
