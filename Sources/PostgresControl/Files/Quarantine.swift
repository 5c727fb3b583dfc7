import ClusterModel
import DataCore
import Glibc
import Host

/// D49: the replaced data directories of one node, with their WAL and tablespaces on other disks. `OldDataPolicy` decides what goes.
struct Quarantine: Sendable {
    private let input: PostgresSettingsInput
    private let deleter: TreeDeleter
    private static let keepFile: String = "pgbastion.keep-until"
    private static let defaultKeepSeconds: UInt64 = 7 * 86_400

    init(_ input: PostgresSettingsInput) {
        self.input = input
        deleter = TreeDeleter(input)
    }

    private var place: DataPlace { DataPlace(input.dataDirectory) }
    private var policy: OldDataPolicy { OldDataPolicy(now: WallTime.now.seconds) }

    private var requestFile: String { input.ownDirectory + "/keep-old" }
    /// Exists from an ordered clone until the server is next started.
    private var pendingFile: String { input.ownDirectory + "/keep-old-pending" }

    /// The `--keep-old` period of a clone. It outlasts a failed attempt, which the agent repeats without it. Permission to delete (0)
    /// outlasts only an attempt that began, and a period shorter than the default ends with the next start of the server.
    func keepSeconds(requested: UInt64?, after former: JobMarker?) throws(BastionError) -> UInt64? {
        if let requested { return requested }
        guard let remembered = try Files.read(requestFile).flatMap({ UInt64($0) }) else { return nil }
        if remembered == 0 { return former?.kind == .clone && former?.isComplete == false ? 0 : nil }
        return remembered >= Quarantine.defaultKeepSeconds || Files.exists(pendingFile) ? remembered : nil
    }

    func remember(keepSeconds: UInt64?) throws(BastionError) {
        guard let keepSeconds else {
            try DurableFiles.remove(requestFile)
            return try endOrderedClone()
        }
        try DurableFiles.write("\(keepSeconds)", to: requestFile)
        try DurableFiles.write("", to: pendingFile)
    }

    /// A later clone is not a retry of the ordered one.
    func endOrderedClone() throws(BastionError) {
        if Files.exists(pendingFile) { try DurableFiles.remove(pendingFile) }
    }

    /// Moves the data directory aside, and returns its new path.
    ///
    /// - Parameter keepSeconds: `node reinit --keep-old`; nil for the default retention.
    @discardableResult
    func admitDataDirectory(keepSeconds: UInt64? = nil) throws(BastionError) -> String {
        let place: DataPlace = place
        try place.requireRights()
        let target: String = Paths.unused(place.aside("quarantine-" + input.timestamp()))
        let mounted: [OutsidePlace] = try OutsidePlace.all(of: place.path).filter(\.isMounted)
        // Written before the move, so that no crash loses it. A directory that was put back into service may still have an old one.
        let keepFile: String = place.path + "/" + Quarantine.keepFile
        if let keepSeconds, keepSeconds > 0 {
            let (until, overflows): (Int64, Bool) = WallTime.now.seconds.addingReportingOverflow(Int64(clamping: keepSeconds))
            try DurableFiles.write("\(overflows ? Int64.max : until)\n", to: keepFile)
        } else {
            try DurableFiles.remove(keepFile)
        }
        try place.vacate(to: target)
        if keepSeconds == 0 { try DurableFiles.write("0\n", to: target + "/" + Quarantine.keepFile) }
        for disk in mounted { try disk.vacate(DataPlace.label(of: target), of: target) }
        try vacateDisks(of: target)
        return target
    }

    /// Moves aside what a quarantined directory has on other disks, so that they are free for its successor.
    func vacateDisks(of old: String) throws(BastionError) {
        for disk in try OutsidePlace.all(of: old) where Paths.linkTarget(old + "/" + disk.name) == disk.path {
            try disk.vacate(DataPlace.label(of: old), of: old)
        }
    }

    /// Deletes nothing while there is no data directory, or before the new one has been seen streaming.
    ///
    /// - Returns: The deleted directories, oldest first.
    func deleteExpired(defaultRetentionDays days: Int, minimumFreePercent: UInt64) throws(BastionError) -> [String] {
        guard DataDirectory.state(input.dataDirectory) == .present, try JobMarker.read(input.markerFile) == nil else { return [] }
        var deleted: [String] = []
        for data in try entries() {
            let disks: [String] = [Paths.parent(of: data.path)] + (try parts(of: data.path))
            let isDiskLow: Bool = disks.contains { Quarantine.isLow(disk: $0, minimumFreePercent: minimumFreePercent) }
            guard let reason = policy.deletionReason(for: data, defaultRetentionDays: days, isDiskLow: isDiskLow) else { continue }
            try delete(path: data.path, reason: "old data: " + reason)
            deleted.append(data.path)
        }
        return deleted
    }

    /// Old data that must stay, but lies where `pg_rewind` deletes unknown files: within its `--keep-old` period, or left to the operator.
    func retainedWithinDataDirectory() throws(BastionError) -> String? {
        let old: [OldData] = try entries()
        if place.isFixed, let retained = old.first(where: policy.isRetained) { return retained.path }
        let expendable: [String] = old.filter { !policy.isRetained($0) }.map { DataPlace.label(of: $0.path) }
        for disk in try OutsidePlace.all(of: place.path) {
            let names: [String] = try Quarantine.oldDataNames(in: disk.path)
            if let name = names.first(where: { !expendable.contains(DataPlace.label(of: $0)) }) { return disk.path + "/" + name }
        }
        return nil
    }

    private static func oldDataNames(in disk: String) throws(BastionError) -> [String] {
        (try Files.list(disk) ?? []).filter { name in ["quarantine-", "displaced"].contains { name.hasPrefix(DataPlace.inner + $0) }
        }
    }

    func entries() throws(BastionError) -> [OldData] {
        try place.quarantined().map { (path: String) throws(BastionError) -> OldData in
            // The change time is that of the rename.
            let replacedAt: Int = FileStatus(ofEntry: path)?.changed.tv_sec ?? time(nil)
            let until: String = try Files.read(path + "/" + Quarantine.keepFile) ?? ""
            return OldData(path: path, replacedAt: Int64(replacedAt), keepUntil: Int64(until.filter(\.isNumber)))
        }
    }

    /// Its WAL and tablespaces on other disks. They go only together with it: an operator may have renamed it in order to keep it.
    func parts(of old: String) throws(BastionError) -> [String] {
        let inUse: [OutsidePlace] = try OutsidePlace.all(of: place.path)
        let own: [OutsidePlace] = try OutsidePlace.all(of: old)
        let label: String = DataPlace.label(of: old)
        var parts: [String] = Set((inUse + own).map { $0.aside(label) }).sorted()
        // Without a data directory nobody knows which of the former clones' directories is still needed.
        for path in own.map(\.path) where DataDirectory.state(place.path) == .present && ClonePlace.isMade(path) {
            let isShared: Bool = try Quarantine.oldDataNames(in: path).contains { DataPlace.label(of: $0) != label }
            let isInUse: Bool = inUse.contains { $0.path == path || $0.path.hasPrefix(path + "/") }
            if !isShared, !isInUse, OwnedPath(generated: path) != nil { parts.append(path) }
        }
        return parts.filter(Files.exists)
    }

    func delete(path: String, reason: String) throws(BastionError) {
        for part in try parts(of: path) + [path] { try deleter.delete(generated: part, reason: reason) }
    }

    static func isLow(disk path: String, minimumFreePercent percent: UInt64) -> Bool {
        DiskSpace(at: path)?.hasLessFree(thanPercent: percent) ?? false
    }
}
