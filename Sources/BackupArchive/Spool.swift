import ClusterModel
import Digests
import Glibc
import Host

/// Bytes that are written once and then read as often as needed: in memory while they are few, behind that in a file that
/// has no name.
///
/// Safety: filled by one caller; from `finish` on nothing changes any more, and every read names its place.
package final class Spool: @unchecked Sendable {
    /// Limit: bytes kept in memory; the format allows 32 MiB.
    package static let memoryLimit = 8 << 20
    static let pieceBytes = 1 << 18

    private let folder: String
    private let limit: Int
    private var memory: [UInt8] = []
    private var file: OpenFile?
    private var hash = SHA256()
    private var finished: String?
    package private(set) var size: Int64 = 0

    /// - Parameter folder: Where the file is made when there is much to keep.
    package init(folder: String, memoryLimit: Int = Spool.memoryLimit) {
        self.folder = folder
        limit = memoryLimit
    }

    /// 64 hexadecimal digits; whatever is appended later is a defect.
    package var sha256: String {
        if let finished { return finished }
        let digest = Hexadecimal.text(hash.finish())
        finished = digest
        return digest
    }

    package func append(_ piece: UnsafeRawBufferPointer) throws(BastionError) {
        precondition(finished == nil, "a spool that was read is appended to")
        hash.update(piece)
        size += Int64(piece.count)
        if file == nil, memory.count + piece.count <= limit { return memory.append(contentsOf: piece) }
        guard let file = file ?? OpenFile(unnamedIn: folder) else {
            throw DurableFiles.failure("could not make a temporary file in", folder)
        }
        self.file = file
        guard file.write(memory), file.write(piece) else { throw DurableFiles.failure("could not write", folder) }
        memory = []
    }

    package func append(_ bytes: [UInt8]) throws(BastionError) {
        var outcome = Result<Void, BastionError>.success(())
        bytes.withUnsafeBytes { piece in outcome = Result { () throws(BastionError) in try append(piece) } }
        try outcome.get()
    }

    /// At most `count` bytes from `offset` on; empty at the end.
    package func bytes(at offset: Int64, count: Int = Spool.pieceBytes) throws(BastionError) -> [UInt8] {
        let wanted = Int(min(Int64(count), size - offset))
        guard wanted > 0 else { return [] }
        guard let file else { return Array(memory[Int(offset)..<Int(offset) + wanted]) }
        guard let piece = file.read(count: wanted, at: Int(offset)), !piece.isEmpty else {
            throw DurableFiles.failure("could not read a temporary file in", folder)
        }
        return piece
    }

    /// Hands everything to `body`, piece by piece.
    package func forEach(_ body: ([UInt8]) throws(BastionError) -> Void) throws(BastionError) {
        var offset: Int64 = 0
        while offset < size {
            let piece = try bytes(at: offset)
            try body(piece)
            offset += Int64(piece.count)
        }
    }
}
