import ClusterModel

/// D59: finds the newest timeline of a WAL archive whose numbers have gaps. `restore_command` cannot list files, so each number is probed.
package struct TimelineSearch: Sendable {
    /// What the archive has under the name of a history file.
    package enum Finding: Sendable {
        case history
        /// A file that only keeps a skipped number from being used.
        case placeholder
        case nothing
    }

    /// An abandoned promotion skips one timeline, and each restore of the cluster state skips 16, twice.
    private static let usualDistances: [UInt32] = [1, 2, 3, 17, 18, 33, 34]
    /// A placeholder is archived only for a later timeline, so this many numbers after it are all probed.
    private static let distanceAfterPlaceholder: UInt32 = 64
    /// Limit: a `restore_command` that returns a file for every name.
    private static let maximumProbes: Int = 10_000

    /// The highest timeline with a real history file so far.
    package private(set) var newest: TimelineID
    private var pending: Set<UInt32>
    private var probes: Int = 0

    package init(after timeline: TimelineID) {
        newest = timeline
        pending = Set(TimelineSearch.usualDistances.map { timeline.rawValue + $0 })
    }

    /// nil when `newest` is final.
    package var nextProbe: TimelineID? { probes < TimelineSearch.maximumProbes ? pending.min().map { TimelineID($0) } : nil }

    /// The answer for `nextProbe`.
    package mutating func record(finding: Finding) {
        guard let number = nextProbe?.rawValue else { return }
        probes += 1
        pending.remove(number)
        switch finding {
        case .history:
            newest = TimelineID(number)
            pending = Set(TimelineSearch.usualDistances.map { number + $0 })
        case .placeholder: pending.formUnion((number + 1)...(number + TimelineSearch.distanceAfterPlaceholder))
        case .nothing: break
        }
    }
}
