import CSQLite
import ClusterModel
import Glibc
import Host
import RaftCore
import Synchronization
import Testing

@testable import RaftIO

/// What a disk does that fails, or that is not allowed to take more.
@Suite(.serialized) struct FailingDiskTests {
    let temporary: TemporaryDirectory
    var path: String { "\(temporary.path)/raft" }

    init() throws { temporary = try TemporaryDirectory() }

    /// Linux keeps the data of a failed fsync in memory and takes it for written: the next start can read it, the disk never gets it.
    @Test func `what was acknowledged after a failed fsync and a restart survives a power failure (ST8)`() throws {
        var lost: [String: Range<Int>] = [:]
        let logs = ["stable.db-wal", "raft.db-wal"]
        do {
            let store = try RaftLogStore.open(directory: path)
            try store.persist([PersistBatch(number: 1, hardState: HardState(term: Term(1)), entries: entries(1...5))])
            let mark = try content("commits")
            let before = try logs.map { try content($0).count }
            // The batch whose fsync fails: the daemon ends, and nothing was marked as committed.
            try store.persist([PersistBatch(number: 2, hardState: HardState(term: Term(2)), entries: entries(6...6, term: 2))])
            try plainWrite(mark, to: "\(path)/commits")
            for (name, begin) in zip(logs, before) { lost[name] = begin..<(try content(name).count) }
        }
        let neverWritten = try lost.map { (name: $0.key, range: $0.value, bytes: Array(try content($0.key)[$0.value])) }
        let store = try RaftLogStore.open(directory: path)
        #expect(try store.load().entries.count == 6)
        try store.persist([PersistBatch(number: 3, hardState: HardState(term: Term(3)), entries: entries(7...7, term: 3))])

        try temporary.copy("raft", to: "after")
        for part in neverWritten {
            let file = "\(temporary.path)/after/\(part.name)"
            var bytes = try StoreFiles.read(file, limit: .max) ?? []
            // What was written anew reached the disk; the rest is a hole.
            guard bytes.count >= part.range.upperBound, Array(bytes[part.range]) == part.bytes else { continue }
            for at in part.range { bytes[at] = 0 }
            try plainWrite(bytes, to: file)
        }
        let state = try RaftLogStore.open(directory: "\(temporary.path)/after").load()
        #expect(state.hardState == HardState(term: Term(3)))
        #expect(state.entries == entries(1...5) + entries(6...6, term: 2) + entries(7...7, term: 3))
    }

    /// Killed behind the first of its two writes, a start leaves raft.db with the generation that the next one wants.
    @Test func `every start writes raft.db, so that its log is synced (ST11)`() throws {
        try RaftLogStore.open(directory: path).close()
        do {
            let member = try RaftLogStore.inspect(directory: path).identity.memberID
            let killed = try EntryStore(directory: path, create: false)
            killed.memberID = member
            try killed.readMeta()
            try killed.raiseGeneration(to: killed.meta.generation + 1)
        }
        let store = try RaftLogStore.open(directory: path)
        try store.close()
        #expect(store.writesAtClose == store.previousWrites + 1)
    }

    @Test func `a disk quota is a full disk: it is waited for (ST7)`() throws {
        let system = try #require(sqlite3_vfs_find(nil))
        for name in ["pwrite64", "pwrite"] where system.pointee.xGetSystemCall(system, name) != nil {
            _ = system.pointee.xSetSystemCall(system, name, unsafeBitCast(writeWithQuota as QuotaWrite, to: sqlite3_syscall_ptr.self))
        }
        defer {
            overQuota.withLock { $0 = nil }
            // Without a name every call is SQLite's own again.
            _ = system.pointee.xSetSystemCall(system, nil, nil)
        }
        let store = try RaftLogStore.open(directory: path)
        overQuota.withLock { $0 = path }
        let batch = [PersistBatch(number: 1, hardState: HardState(term: Term(1)), entries: entries(1...5))]
        let error = #expect(throws: BastionError.self) { try store.persist(batch) }
        #expect(error?.code == .unavailable)
        #expect(!Files.isReachable("\(path)/reserve"))
        overQuota.withLock { $0 = nil }
        try store.persist(batch)
        #expect(try store.load().entries == entries(1...5))
    }

    private func content(_ name: String) throws -> [UInt8] {
        try #require(try StoreFiles.read("\(path)/\(name)", limit: .max))
    }
}

private typealias QuotaWrite = @convention(c) (Int32, UnsafeRawPointer?, Int, off_t) -> Int
/// The directory in which nothing can be written any more.
private let overQuota = Mutex<String?>(nil)

private func writeWithQuota(_ descriptor: Int32, _ bytes: UnsafeRawPointer?, _ count: Int, _ offset: off_t) -> Int {
    guard let directory = overQuota.withLock({ $0 }), name(of: descriptor).hasPrefix(directory) else {
        return pwrite(descriptor, bytes, count, offset)
    }
    errno = EDQUOT
    return -1
}

private func name(of descriptor: Int32) -> String {
    var buffer = [CChar](repeating: 0, count: 4096)
    let count = readlink("/proc/self/fd/\(descriptor)", &buffer, buffer.count)
    return String(decoding: buffer.prefix(max(0, count)).map { UInt8(bitPattern: $0) }, as: UTF8.self)
}
