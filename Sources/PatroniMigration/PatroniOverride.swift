import ClusterModel

/// A temporary value of one key of Patroni's dynamic configuration, and the patches that set it and take it back.
///
/// - Invariant: The original is saved in that configuration, by the patch that replaces it. So it survives an interruption at any
///   moment, and every node finds it. Patroni ignores keys that it does not know.
struct PatroniOverride: Sendable {
    static let savedPrefix: String = "pgbastion_saved_"

    private let key: String
    private let temporary: JSONValue
    /// Null if the key was absent. A value that an operator has set since the override takes precedence over the saved one.
    let original: JSONValue
    /// The key has the temporary value, and its saved value has not been put back.
    let isPending: Bool

    static func pause(in dynamic: JSONValue) -> PatroniOverride {
        PatroniOverride(key: "pause", temporary: true, isInEffect: dynamic["pause"]?.isOn == true, dynamic: dynamic)
    }

    static func synchronousModeOff(in dynamic: JSONValue) -> PatroniOverride {
        let isOff: Bool = dynamic["synchronous_mode"]?.isSynchronousMode != true
        return PatroniOverride(key: "synchronous_mode", temporary: false, isInEffect: isOff, dynamic: dynamic)
    }

    static func strictModeOff(in dynamic: JSONValue) -> PatroniOverride {
        let key: String = "synchronous_mode_strict"
        return PatroniOverride(key: key, temporary: false, isInEffect: dynamic[key]?.isOn != true, dynamic: dynamic)
    }

    private init(key: String, temporary: Bool, isInEffect: Bool, dynamic: JSONValue) {
        self.key = key
        self.temporary = .bool(temporary)
        original = dynamic[isInEffect ? Self.savedPrefix + key : key] ?? .null
        isPending = isInEffect && !original.isNull
    }

    /// For `PATCH /config`, where null deletes a key.
    var applyingPatch: JSONValue { .record([(key, temporary), (Self.savedPrefix + key, original)]) }
    var restoringPatch: JSONValue { .record([(key, original), (Self.savedPrefix + key, .null)]) }
}
