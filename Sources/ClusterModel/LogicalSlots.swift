/// How a logical slot of the primary stands on one replica.
package struct SlotCopy: Sendable, Codable, Hashable {
    package enum State: String, Sendable, Codable, Hashable {
        /// After a promotion of the replica its consumer goes on where it was.
        case ready
        /// It is there, and the replica does not have everything yet that it needs.
        case settling
        /// It can be copied; the replica's next start brings it.
        case copyable
        /// It cannot be carried now.
        case impossible
    }
    package var name: String
    package var state: State
    /// Why it is not ready, or why the last attempt failed.
    package var reason: String?
    /// It settles only for a failover: a switchover learns where the consumer stopped, and advances the copy there.
    package var sufficesForSwitchover: Bool?
    package init(_ name: String, _ state: State, reason: String? = nil) {
        self.name = name
        self.state = state
        self.reason = reason
    }

    package var isReadyForSwitchover: Bool { state == .ready || sufficesForSwitchover == true }
}

/// A slot that the configuration asks for: made on each new primary that lacks it, and never removed.
package struct PermanentSlot: Sendable, Codable, Hashable, CustomStringConvertible {
    package var name: String
    /// nil: a physical slot.
    package var consumer: Consumer?

    /// What a logical slot decodes, and how.
    package struct Consumer: Sendable, Codable, Hashable {
        package var database: String
        package var plugin: String
    }

    /// `NAME`, or `NAME:DATABASE:PLUGIN` for a logical one.
    package init?(_ text: String) {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 1 || parts.count == 3, PermanentSlot.isName(parts[0]) else { return nil }
        name = parts[0]
        guard parts.count == 3 else { return }
        guard (1...63).contains(parts[1].utf8.count), (1...63).contains(parts[2].utf8.count) else { return nil }
        consumer = Consumer(database: parts[1], plugin: parts[2])
    }

    package var description: String { consumer.map { "\(name):\($0.database):\($0.plugin)" } ?? name }

    /// What PostgreSQL accepts as the name of a slot.
    package static func isName(_ text: String) -> Bool {
        (1...63).contains(text.utf8.count)
            && text.utf8.allSatisfy { (48...57).contains($0) || (97...122).contains($0) || $0 == UInt8(ascii: "_") }
    }
}

extension SlotFacts {
    /// A logical slot that outlives a change of the primary. Those with which a subscription copies its tables are made anew.
    package var isCarried: Bool { !isPhysical && isTemporary != true && !SlotFacts.isForTableSynchronization(name: name) }

    package static func isForTableSynchronization(name: String) -> Bool { name.hasPrefix("pg_") && name.contains("_sync_") }
}

extension [SlotFacts] {
    /// The logical slots that a change of the primary concerns.
    package var carried: [SlotFacts] { filter(\.isCarried) }
}
