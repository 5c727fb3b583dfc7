import ClusterModel
import Operations
import Testing

/// What people read of a change that JSON tells in other words.
@Suite struct TextOfChangesTests {
    @Test(arguments: [
        ("released", "node1 released its lease"), ("expired", "the lease of node1 ended"), ("attested", "node1 is off"),
    ])
    func `a failover says why the old primary cannot write any more`(method: String, words: String) throws {
        let json = """
            {"operation_id":"op-1","from":"node1","to":"node2","old_timeline":1,"new_timeline":2,"lsn":null,"write_gap_seconds":null,
            "phases":[],"lost_bytes_max":0,"proven_lossless":true,"fence_method":"\(method)","finished":true,"already_so":false,
            "summary":"","plan":null}
            """
        let output = try JSONText.decode(RoleChangeOutput.self, from: Array(json.utf8))
        #expect(output.text.hasPrefix("node2 is the primary (timeline 2); \(words)"), "\(output.text)")
        #expect(String(decoding: try JSONText.encode(output), as: UTF8.self).contains(#""fence_method":"\#(method)""#))
    }

    @Test func `backup diff shows records as lines, without checksums`() {
        let event = #"{"at":1797590087495,"actor":"root","candidates":[],"kind":"failover.paused","text":"paused: a\nb"}"#
        let (checksum, id) = (String(repeating: "0a", count: 32), String(repeating: "c3", count: 16))
        let record = #"{"at":1797590087258,"id":"b1","good":true,"note":"","node":{"id":"\#(id)"},"sha256":"\#(checksum)"}"#
        let output = BackupDiffOutput(
            a: "a", b: "b",
            changes: [
                .init(path: "events[]", before: nil, after: event), .init(path: "backups.catalogue[]", before: record, after: nil),
                .init(path: "leases.generation", before: "4", after: "6"),
            ])
        #expect(
            output.text == #"""
                + events: 2026-12-18T10:34:47Z failover.paused: paused: a\nb
                - backups.catalogue: at 2026-12-18T10:34:47Z, id b1, good true, node (id c3c3c3c3)
                leases.generation: 4 -> 6
                """#)
    }
}
