import CLinux
import ClusterModel
import Glibc
import Host
import Testing

@testable import RaftIO

/// The one way in which whole files are written: all of the new one is there, or all of the old one and nothing else.
@Suite(.serialized) struct DurableFileTests {
    let temporary: TemporaryDirectory
    var path: String { "\(temporary.path)/state" }

    init() throws { temporary = try TemporaryDirectory() }

    private static func replace(_ path: String, _ bytes: [UInt8], mode: mode_t = 0o600) -> Int32 {
        pgb_write_durably(path, bytes, bytes.count, mode) == 0 ? 0 : errno
    }

    @Test func `a file is replaced with its mode, also where a link or a crashed writer left something`() throws {
        let leftover = "\(temporary.path)/.state.partial-\(getpid())-0"
        #expect(symlink("/nowhere", leftover) == 0)
        #expect(DurableFileTests.replace(path, [1, 2, 3], mode: 0o640) == 0)
        #expect(DurableFileTests.replace(path, [], mode: 0o644) == 0)
        #expect(DurableFileTests.replace(path, Array(repeating: 7, count: 3_000_000), mode: 0o640) == 0)
        var status = stat()
        #expect(stat(path, &status) == 0 && status.st_mode & 0o777 == 0o640 && status.st_size == 3_000_000)
        unlink(leftover)
        #expect(try StoreFiles.names(in: temporary.path) == ["state"])
    }

    @Test func `what cannot be replaced stays alone`() throws {
        try StoreFiles.createDirectory(path)
        try StoreFiles.recreate([1], at: "\(path)/inner")
        #expect([EISDIR, ENOTEMPTY, EEXIST].contains(DurableFileTests.replace(path, [1])))
        #expect(DurableFileTests.replace("\(temporary.path)/missing/state", [1]) == ENOENT)
        #expect(OpenFile(creating: "\(path)/inner") == nil && errno == EEXIST)
        #expect(try StoreFiles.names(in: temporary.path) == ["state"])
        #expect(try StoreFiles.read("\(path)/inner", limit: 9) == [1])
    }

    @Test func `of writers at the same time one wins, and none fails`() async throws {
        let path = path
        let errors = await withTaskGroup(of: Int32.self) { group in
            for writer in 0..<32 { group.addTask { DurableFileTests.replace(path, Array(repeating: UInt8(writer), count: 10_000)) } }
            return await group.reduce(into: []) { $0.append($1) }
        }
        #expect(errors == Array(repeating: 0, count: 32))
        let bytes = try #require(try StoreFiles.read(path, limit: 1 << 20))
        #expect(bytes.count == 10_000 && Set(bytes).count == 1)
        #expect(try StoreFiles.names(in: temporary.path) == ["state"])
    }

    @Test(.enabled(if: geteuid() == 0)) func `what root writes belongs to the owner of the directory`() throws {
        #expect(chown(temporary.path, 4321, 1234) == 0)
        #expect(DurableFileTests.replace(path, [1]) == 0)
        var status = stat()
        #expect(stat(path, &status) == 0 && status.st_uid == 4321 && status.st_gid == 1234)
    }

    @Test(.enabled(if: geteuid() == 0)) func `on a full disk the old file stays and the new one leaves nothing`() throws {
        let disk = "\(temporary.path)/disk"
        try StoreFiles.createDirectory(disk)
        // A container may forbid it even to root; the test is then reported as cancelled.
        if mount("tmpfs", disk, "tmpfs", 0, "size=64k") != 0 { try Test.cancel("mounting a tmpfs is not permitted here") }
        defer { umount2(disk, Int32(MNT_DETACH)) }
        let large = [UInt8](repeating: 9, count: 200_000)
        #expect(DurableFileTests.replace("\(disk)/state", [1, 2, 3]) == 0)
        #expect(DurableFileTests.replace("\(disk)/state", large) == ENOSPC)
        let error = #expect(throws: BastionError.self) { try StoreFiles.recreate(large, at: "\(disk)/other") }
        #expect(error?.code == .unavailable)
        #expect(try StoreFiles.names(in: disk) == ["state"])
        #expect(try StoreFiles.read("\(disk)/state", limit: 9) == [1, 2, 3])
    }
}
