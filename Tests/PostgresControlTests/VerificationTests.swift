import Testing

@testable import PostgresControl

/// The messages are those of PostgreSQL 14, 15 and 18.
@Suite struct VerificationTests {
    @Test func `SE6 the lines of a base backup name pages, totals and errors`() {
        let cases: [(line: String, message: ChecksumPass.Message?)] = [
            (
                #"WARNING:  checksum verification failed in file "./base/12972/16395", block 2: calculated 537F but expected AEA"#,
                .mismatch(path: "./base/12972/16395", block: 2, stored: 0x0AEA)
            ),
            (
                #"WARNING:  file "/ts/PG_15_202209061/5/16392" has a total of 7 checksum verification failures"#,
                .total(path: "/ts/PG_15_202209061/5/16392", count: 7)
            ),
            (#"WARNING:  further checksum verification failures in file "./base/5/16392" will not be reported"#, nil),
            ("WARNING:  8 total checksum verification failures", nil),
            ("ERROR:  checksum verification failure during base backup", .verdict),
            ("ERROR:  canceling statement due to user request", .error("ERROR:  canceling statement due to user request")),
            ("connection to server was lost", .error("connection to server was lost")),
        ]
        for (line, message) in cases { #expect(ChecksumPass.Message(line: line) == message, "\(line)") }
    }

    @Test func `SE6 a path names its database, relation, fork and segment`() throws {
        let file: RelationFile = try #require(RelationFile(path: "/ts/PG_18_202506291/5/16395_fsm.3"))
        #expect(file.database == 5 && file.node == 16395 && file.fork == "fsm" && file.segment == 3)
        #expect(try #require(RelationFile(path: "./global/1262")).database == nil)
        for other in ["./global/pg_control", "./base/5/t3_16400", "./base/5/PG_VERSION", "./pg_xact/0000"] {
            #expect(RelationFile(path: other) == nil, "\(other)")
        }
    }

    @Test func `SE6 a header that a base backup would skip is damage`() {
        let header: [UInt8] = [0, 0, 0, 0, 0xC8, 0x9B, 0x81, 0x01, 0xEA, 0x0A, 0, 0, 0xA0, 0x03, 0x00, 0x04, 0x00, 0x20, 0x04, 0x20]
        let intact: [UInt8] = header + [UInt8](repeating: 0, count: 8192 - header.count)
        let end: UInt64 = 0x181_9BC8
        #expect(HeaderPass.problem(of: intact[...], end: end) == nil)
        #expect(HeaderPass.problem(of: [UInt8](repeating: 0, count: 8192)[...], end: end) == nil)
        let changes: [(offset: Int, value: UInt8)] = [(0, 1), (4, 0xC9), (15, 0), (13, 0x10), (17, 0x40)]
        for (offset, value) in changes {
            var page: [UInt8] = intact
            page[offset] = value
            #expect(HeaderPass.problem(of: page[...], end: end) != nil, "byte \(offset)")
        }
    }

    @Test func `SE6 every file before the last one with pages is there and full`() {
        let cases: [(sizes: [Int?], needsPage: Bool, problem: String?)] = [
            ([0], false, nil), ([8], true, nil), ([64, 64, 8], false, nil), ([8, 0, 0], false, nil), ([0, nil, 0], false, nil),
            ([nil], false, #"the file "base/5/9" is missing"#),
            ([0], true, #"the file "base/5/9" is empty"#),
            ([64, nil, 8], false, #"the file "base/5/9.1" is missing"#),
            ([64, 56, 8], false, #"the file "base/5/9.1" is truncated"#),
            ([0, 8], false, #"the file "base/5/9" is truncated"#),
        ]
        for (sizes, needsPage, problem) in cases {
            #expect(FilePass.problem(sizes: sizes, fullSize: 64, needsPage: needsPage, path: "base/5/9") == problem, "\(sizes)")
        }
    }

    @Test func `SE6 a conflict or a missing library is no damage`() {
        let cases: [(state: String, message: String, meaning: StructurePass.Meaning)] = [
            ("XX001", #"invalid page in block 2 of relation "base/5/16399""#, .damage),
            ("XX002", #"index "t_pkey" lacks a main relation fork"#, .damage),
            ("40001", "canceling statement due to conflict with recovery", .conflict),
            ("55P03", "canceling statement due to lock timeout", .conflict),
            ("58P01", #"could not access file "$libdir/amcheck": No such file or directory"#, .other),
        ]
        for (state, message, meaning) in cases {
            #expect(StructurePass.Meaning(SQLFailure(kind: .refused, state: state, message: message)) == meaning, "\(message)")
        }
    }
}
