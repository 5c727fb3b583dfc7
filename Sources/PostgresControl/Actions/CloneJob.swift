import ClusterModel
import DataCore
import Host
import Synchronization

/// One copy on its way, and the places it is made in.
struct CloneJob: Sendable {
    /// A disk of its own for WAL or a tablespace; the copy is made on it, beside what is there.
    struct Disk: Sendable {
        var place: OutsidePlace
        var copy: String
        /// nil: it is for WAL.
        var sourcePath: String?
    }
    var source: PostgresEndpoint
    var slot: String?
    var id: String
    var target: String
    var disks: [Disk] = []
    /// nil: the source does not tell.
    var copyBytes: UInt64?
    var keepsLocalFiles: Bool = true

    func disk(_ place: OutsidePlace, sourcePath: String?) -> Disk {
        Disk(place: place, copy: place.aside("clone-" + id), sourcePath: sourcePath)
    }

    func deleteCopy(with deleter: TreeDeleter) throws(BastionError) {
        for path in [target] + disks.map(\.copy) { try deleter.delete(generated: path, reason: "the copy of a failed clone") }
    }
}

/// Tablespaces of several nodes on one machine: the source's place is taken, so a name beside it is used.
enum ClonePlace {
    private static let mark = ".clone-"

    /// `<path>.clone-<node directory>-<id>`; the mark of an earlier clone is replaced, not lengthened.
    static func beside(_ path: String, for target: String) -> String {
        let base = path.firstRange(of: mark).map { path[..<$0.lowerBound] } ?? path[...]
        let owner = Paths.name(of: target).split(separator: mark).joined(separator: "-")
        return base + mark + owner
    }

    static func isMade(_ path: String) -> Bool { Paths.name(of: path).contains(mark) }

    /// `pg_basebackup` splits a mapping at its first plain equals sign.
    static func escaped(_ path: String) -> String { String(path.flatMap { $0 == "=" ? ["\\", "="] : [$0] }) }
}

/// Follows a program that makes a copy, and ends it before the disk is full.
final class CloneWatcher: Sendable {
    private let job: CloneJob
    private let reporter: JobReporter
    private let isSpaceChecked = Mutex(false)
    private let announcedBytes: Mutex<UInt64?> = Mutex(nil)
    private let lastCount = Mutex(ContinuousClock.now - .seconds(60))

    init(_ job: CloneJob, reporter: JobReporter) {
        self.job = job
        self.reporter = reporter
    }

    /// The size that `pg_basebackup` announced, when it was ended because there is no room for that.
    var unfitBytes: UInt64? { announcedBytes.withLock { $0 } }

    func read(_ line: String) throws(BastionError) {
        let now = reporter.read(line)
        guard let total = now.bytesTotal, total > 0 else { return }
        let isFirst = isSpaceChecked.withLock { checked in
            defer { checked = true }
            return !checked
        }
        if isFirst { try checkSpace(total, alreadyCopied: now.bytesCopied ?? 0) }
        countFiles()
    }

    /// Asked every second beside such a program: false ends it.
    func mayGoOn() -> Bool {
        let places = [job.target] + job.disks.map(\.copy)
        guard let free = DiskSpace.freeBytes(on: places.filter(Files.exists)), free < CloneWatcher.leastFree else {
            measure()
            return true
        }
        return false
    }

    /// Others write to the same disk.
    private static let leastFree: UInt64 = 64 << 20

    private func measure() {
        guard isDue(every: .seconds(5)) else { return }
        reporter.noteCopied(([job.target] + job.disks.map(\.copy)).reduce(0) { $0 + DiskSpace.usedBytes($1) })
    }

    private func isDue(every interval: Duration) -> Bool {
        lastCount.withLock { last in
            guard ContinuousClock.now - last >= interval else { return false }
            last = ContinuousClock.now
            return true
        }
    }

    /// X03. Limit: looked at every 2 s, and no further than 200,000 files.
    private func countFiles() {
        guard isDue(every: .seconds(2)) else { return }
        var count: UInt64 = 0
        var open = [job.target]
        while let directory = open.popLast(), count < 200_000 {
            let entries = Files.count(in: directory)
            count += UInt64(entries.files)
            open += entries.directories
        }
        reporter.noteFiles(count)
    }

    /// The size is known with the first line, for all disks together.
    private func checkSpace(_ total: UInt64, alreadyCopied: UInt64) throws(BastionError) {
        let needed = CopySpace.neededBytes(forCopyOf: total) - min(total, alreadyCopied)
        let directory = Paths.parent(of: job.target)
        let tablespaces: [String] = job.disks.filter { $0.place.name != "pg_wal" }.map(\.place.path)
        guard let free = DiskSpace.freeBytes(on: [directory] + tablespaces), free < needed else { return }
        announcedBytes.withLock { $0 = total }
        throw BastionError(
            .preconditionFailed, "could not clone: not enough free space in \"\(directory)\"",
            detail: "\(needed / 1_048_576) MiB needed, \(free / 1_048_576) MiB free",
            hint: "remove quarantined directories or enlarge the disk")
    }
}
