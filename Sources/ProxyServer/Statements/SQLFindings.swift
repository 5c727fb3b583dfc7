/// The name of a setting: UTF-8, with ASCII letters in lower case, which are the only ones that PostgreSQL folds.
typealias SettingName = [UInt8]

/// What SQL text may do to the state of a session that PostgreSQL does not list (decision 0053).
struct SQLFindings: Equatable {
    /// State that no other session can be given.
    enum Obstacle: String, CaseIterable {
        case computedSetting = "changed a setting whose name is computed"
        case seed = "set the random seed"
        case library = "loaded a library"
        case dblink = "opened a dblink connection"
        case origin = "set up a replication origin"
        case dynamicSQL = "run dynamic SQL"
        case identity = "used pg_backend_pid or inet_client_port"
        case sequenceValue = "used currval or lastval"
        case fastPath = "called a function through the fast-path interface"
        case tooLong = "run code that is too long to examine"
        case encoding = "sent SQL that the proxy may misread in its client encoding"
    }

    /// A setting's name that arrives as a parameter of the extended protocol.
    struct BoundName: Equatable {
        /// From 0.
        var index: Int
        var isRead: Bool
    }

    /// Functions that leave such state behind, read it, or run SQL that they get as a string.
    static let obstacleFunctions: [(name: String, obstacle: Obstacle)] = [
        ("setseed", .seed), ("dblink_connect", .dblink), ("dblink_connect_u", .dblink), ("pg_replication_origin_session_setup", .origin),
        ("pg_backend_pid", .identity), ("inet_client_port", .identity), ("currval", .sequenceValue), ("lastval", .sequenceValue),
        ("query_to_xml", .dynamicSQL), ("query_to_xml_and_xmlschema", .dynamicSQL), ("ts_stat", .dynamicSQL), ("ts_rewrite", .dynamicSQL),
    ]

    /// Limit: of each set.
    static let nameLimit: Int = 256
    static let callLimit: Int = 1_024
    /// They decide what a literal means, and PostgreSQL does not report their changes.
    private static let literalSettings: Set<SettingName> = Set(
        ["array_nulls", "backslash_quote", "lc_monetary", "timezone_abbreviations", "transform_null_equals", "xmloption"].map {
            Array($0.utf8)
        })
    /// Encodings in which the second byte of a character can be that of a backslash.
    private static let backslashEncodings: Set<String> = ["BIG5", "GB18030", "GBK", "JOHAB", "SHIFT_JIS_2004", "SJIS"]

    /// Custom settings, such as `app.tenant`.
    private(set) var changed: Set<SettingName> = []
    private(set) var read: Set<SettingName> = []
    var bound: [BoundName] = []
    var readsComputedName: Bool = false
    var obstacle: Obstacle?
    /// It reads a value that a move changes without an error, so it is unsafe even in a session that runs it first after its move.
    var changedByMove: Obstacle?
    /// `hash` of each name before a parenthesis. More than `callLimit` stand for every function.
    private(set) var calls: Set<UInt64> = []
    var changesLiterals: Bool = false
    var changesEncoding: Bool = false
    /// The value of a literal may depend on the time zone or the date style, or on the time at which it is parsed.
    var hasSettingDependentLiteral: Bool = false
    var hasClockLiteral: Bool = false
    var prepares: Bool = false
    var statementCount: Int = 0
    var hasEscapeAfterNonASCII: Bool = false
    private var hasNonASCIIName: Bool = false

    /// FNV-1a.
    static func hash(_ name: some Sequence<UInt8>) -> UInt64 {
        name.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64(SQLLexer.lowercased($1))) &* 0x100_0000_01B3 }
    }

    mutating func note(name spelled: some Sequence<UInt8>, isRead: Bool) {
        let name: SettingName = spelled.map(SQLLexer.lowercased)
        guard name.contains(UInt8(ascii: ".")) else {
            if !isRead, name.elementsEqual("seed".utf8) { obstacle = .seed }
            if !isRead, name.elementsEqual("client_encoding".utf8) || name.elementsEqual("names".utf8) { changesEncoding = true }
            if !isRead, Self.literalSettings.contains(name) { changesLiterals = true }
            return
        }
        // PostgreSQL accepts no such name.
        guard !name.contains(where: { $0 == 0 || $0 == UInt8(ascii: ",") }) else { return }
        guard String(validating: name, as: UTF8.self) != nil, (isRead ? read : changed).count < Self.nameLimit else {
            return noteComputedName(isRead: isRead)
        }
        if isRead { read.insert(name) } else { changed.insert(name) }
        if name.contains(where: { $0 >= 128 }) { hasNonASCIIName = true }
    }

    /// The scanner assumes UTF-8, and the same bytes can be valid in another encoding.
    func mayBeMisread(clientEncoding: @autoclosure () -> String) -> Bool {
        (hasNonASCIIName && clientEncoding() != "UTF8") || (hasEscapeAfterNonASCII && Self.backslashEncodings.contains(clientEncoding()))
    }

    mutating func noteComputedName(isRead: Bool) { if isRead { readsComputedName = true } else { obstacle = .computedSetting } }

    mutating func note(call: UInt64) { if calls.count <= Self.callLimit { calls.insert(call) } }

    func mayHaveCalled(_ function: UInt64) -> Bool { calls.count > Self.callLimit || calls.contains(function) }

    /// Adds what outlasts a statement.
    mutating func add(_ other: SQLFindings) {
        for name in other.changed where !changed.contains(name) { note(name: name, isRead: false) }
        for name in other.read where !read.contains(name) { note(name: name, isRead: true) }
        for call in other.calls { note(call: call) }
        readsComputedName = readsComputedName || other.readsComputedName
        changedByMove = changedByMove ?? other.changedByMove
        hasClockLiteral = hasClockLiteral || other.hasClockLiteral
        hasEscapeAfterNonASCII = hasEscapeAfterNonASCII || other.hasEscapeAfterNonASCII
        obstacle = obstacle ?? other.obstacle
    }
}
