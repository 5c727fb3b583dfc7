/// Finds the places in a server's answers at which a client learns of a commit (PX18).
struct CommitWatch {
    /// Of one read from the server; offsets count from its first byte.
    struct Findings {
        /// Where the first CommandComplete or ReadyForQuery begins. Negative if that was in an earlier read.
        var successStart: Int?
        /// The same for the first CopyData.
        var dataStart: Int?
        /// A transaction may have been committed.
        var mayCommit: Bool = false
        /// One of its commands was of a kind that writes. A function in a query can write too.
        var hasWritten: Bool = false
        /// Where PostgreSQL's warning ends that it has stopped waiting for the replicas.
        var warningEnd: Int?
    }

    /// The field with the routine's name, which is not translated. No text can imitate it, because none contains a zero byte.
    private static let routineField: [UInt8] = Array("\0RSyncRepWaitForLSN\0".utf8)

    private var findings: Findings = Findings()
    private var matched: Int = 0
    /// The first three bytes of the command tag that is passing, and its length with the terminator.
    private var tag: (head: UInt32, length: Int) = (0, 0)
    private var hasWritten: Bool = false
    private var hasFailed: Bool = false
    private var hasOpenCompletion: Bool = false

    /// - Parameter offset: Of `piece` in the read.
    mutating func note(kind: UInt8, piece: UnsafeRawBufferPointer, isLast: Bool, offset: Int) {
        switch kind {
        case Message.Backend.notice:
            for byte in piece where matched < Self.routineField.count {
                matched = byte == Self.routineField[matched] ? matched + 1 : byte == 0 ? 1 : 0
            }
            guard isLast, exchange(&matched, with: 0) == Self.routineField.count else { return }
            findings.warningEnd = findings.warningEnd ?? offset + piece.count
        case Message.Backend.copyData: findings.dataStart = findings.dataStart ?? offset - 5
        case Message.Backend.error: hasFailed = true
        case Message.Backend.commandComplete:
            for byte in piece.prefix(max(0, 3 - tag.length)) { tag.head = tag.head << 8 | UInt32(byte) }
            tag.length += piece.count
            guard isLast else { return }
            findings.successStart = findings.successStart ?? offset - 5
            noteCompletion()
        case Message.Backend.ready where isLast:
            findings.successStart = findings.successStart ?? offset - 5
            if piece.last == UInt8(ascii: "I") {
                if !hasFailed { noteCommit() }
                hasWritten = false
            }
            (hasFailed, hasOpenCompletion) = (false, false)
        default: break
        }
    }

    /// Ends a read.
    mutating func takeFindings(isInTransaction: Bool) -> Findings {
        if exchange(&hasOpenCompletion, with: false), !isInTransaction, !hasFailed { noteCommit() }
        return exchange(&findings, with: Findings())
    }

    private mutating func noteCommit() { (findings.mayCommit, findings.hasWritten) = (true, findings.hasWritten || hasWritten) }

    /// - Source: `cmdtaglist.h` of PostgreSQL.
    private mutating func noteCompletion() {
        let (head, length): (UInt32, Int) = exchange(&tag, with: (0, 0))
        (hasFailed, hasOpenCompletion) = (false, true)
        switch head {
        case Self.head("SEL"), Self.head("BEG"), Self.head("SET"), Self.head("SHO"), Self.head("STA"), Self.head("FET"), Self.head("RES"),
            Self.head("DIS"), Self.head("DEA"), Self.head("SAV"), Self.head("REL"), Self.head("CLO"), Self.head("DEC"), Self.head("MOV"):
            break
        // ROLLBACK, COMMIT and PREPARE, and not their longer relatives for two-phase commit.
        case Self.head("ROL") where length == 9: hasFailed = true
        case Self.head("COM") where length == 7: noteCommit()
        case Self.head("PRE") where length == 8: break
        case Self.head("COM"), Self.head("PRE"), Self.head("CAL"), Self.head("DO\0"):
            hasWritten = true
            noteCommit()
        default: hasWritten = true
        }
    }

    @inline(__always)
    private static func head(_ text: StaticString) -> UInt32 {
        UInt32(text.utf8Start[0]) << 16 | UInt32(text.utf8Start[1]) << 8 | UInt32(text.utf8Start[2])
    }
}
