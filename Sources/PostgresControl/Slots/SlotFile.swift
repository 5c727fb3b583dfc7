import ClusterModel
import Host

/// The file `pg_replslot/NAME/state`, and the snapshot that its consumer's next start reads.
///
/// - Source: PostgreSQL's `slot.c` (`ReplicationSlotOnDisk`), the same in 13 to 19: 16 bytes of head; name of 64 bytes, database,
///   persistency, `xmin`, `catalog_xmin`, `restart_lsn`, 8 bytes on its invalidation, `confirmed_flush`.
struct SlotFile: Sendable, Hashable {
    private static let head = 16
    private static let magic: UInt32 = 0x0105_1CA1

    let bytes: [UInt8]
    /// Decoding begins here, with the snapshot of this place where transactions were running.
    let restart: LSN
    let confirmed: LSN
    /// The oid of its database; 0: a physical slot.
    let database: UInt32

    init?(_ bytes: [UInt8]) {
        guard bytes.count >= SlotFile.head + 104 else { return nil }
        func number<Number: FixedWidthInteger & BitwiseCopyable>(_ offset: Int) -> Number {
            bytes.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: offset, as: Number.self) }
        }
        guard number(0) as UInt32 == SlotFile.magic else { return nil }
        self.bytes = bytes
        database = number(SlotFile.head + 64)
        restart = LSN(number(SlotFile.head + 80) as UInt64)
        confirmed = LSN(number(SlotFile.head + 96) as UInt64)
    }

    var isLogical: Bool { database != 0 }

    /// PostgreSQL carries it itself. From version 17 on: behind `confirmed_flush` come 17 bytes on prepared transactions, the plugin's name
    /// of 64, and whether it was carried here.
    var isFailover: Bool { bytes.count > SlotFile.head + 178 && bytes[SlotFile.head + 178] != 0 }

    /// PostgreSQL synchronized it to this server. The flag stays after a promotion; before version 17 the byte is padding.
    var isSynced: Bool { bytes.count > SlotFile.head + 177 && bytes[SlotFile.head + 177] != 0 }

    /// The same slot without that flag, with which a replica could not advance it.
    ///
    /// - Source: `slot.c` (`SaveSlotToPath`): bytes 4 to 7 are the CRC-32C of everything after them.
    var unsynced: SlotFile {
        guard isSynced else { return self }
        var changed = bytes
        changed[SlotFile.head + 177] = 0
        var checksum = UInt32.max
        for byte in changed[8...] {
            checksum ^= UInt32(byte)
            for _ in 0..<8 { checksum = (checksum >> 1) ^ (checksum & 1 == 0 ? 0 : 0x82F6_3B78) }
        }
        withUnsafeBytes(of: ~checksum) { changed.replaceSubrange(4..<8, with: $0) }
        return SlotFile(changed) ?? self
    }

    /// Without it decoding waits until every transaction has ended that ran there, and skips what was committed meanwhile.
    ///
    /// - Source: `snapbuild.c` (`SnapBuildSerialize`).
    var snapshotPath: String { "pg_logical/snapshots/\(SlotFile.half(restart.rawValue >> 32))-\(SlotFile.half(restart.rawValue)).snap" }

    private static func half(_ value: UInt64) -> String { String(UInt32(truncatingIfNeeded: value), radix: 16, uppercase: true) }

    static func bytes(hex text: String) -> [UInt8]? {
        let digits = Array(text.utf8)
        guard digits.count % 2 == 0 else { return nil }
        func value(_ digit: UInt8) -> UInt8? {
            switch digit {
            case 48...57: digit - 48
            case 97...102: digit - 87
            default: nil
            }
        }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(digits.count / 2)
        for index in stride(from: 0, to: digits.count, by: 2) {
            guard let high = value(digits[index]), let low = value(digits[index + 1]) else { return nil }
            bytes.append(high << 4 | low)
        }
        return bytes
    }
}

extension SlotFile {
    /// Of the slots in a stopped server's data directory.
    static func all(in dataDirectory: String) throws(BastionError) -> [(name: String, file: SlotFile?)] {
        let directory = dataDirectory + "/pg_replslot"
        // PostgreSQL ignores a stray file here.
        let names = try (Files.list(directory) ?? []).filter { FileStatus(of: directory + "/" + $0)?.kind != .file }
        return try names.map { name throws(BastionError) in
            (name, try Files.readBytes(directory + "/\(name)/state").flatMap { SlotFile($0) })
        }
    }

    /// The whole folder appears at once. An existing slot of that name is deleted.
    func write(as name: String, snapshot: [UInt8]?, to dataDirectory: String, deleter: TreeDeleter) throws(BastionError) {
        if let snapshot { try DurableFiles.write(snapshot, to: dataDirectory + "/" + snapshotPath) }
        let folder = dataDirectory + "/pg_replslot/" + name
        // PostgreSQL removes a folder of this name at its next start.
        try deleter.delete(slot: name + ".tmp", dataDirectory: dataDirectory, reason: "an unfinished copy of a slot")
        if Files.exists(folder) {
            try DurableFiles.move(folder, to: folder + ".tmp")
            try deleter.delete(slot: name + ".tmp", dataDirectory: dataDirectory, reason: "replaced by a new copy of the slot")
        }
        try DurableFiles.makeDirectory(folder + ".tmp")
        try DurableFiles.write(bytes, to: folder + ".tmp/state")
        try DurableFiles.move(folder + ".tmp", to: folder)
    }
}
