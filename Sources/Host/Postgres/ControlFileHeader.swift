/// The first fields of `pg_control`, which are at the same place in every supported version.
///
/// - Source: PostgreSQL source, `pg_control.h`, `ControlFileData` and `DBState`.
package struct ControlFileHeader: Sendable {
    package static let inArchiveRecovery: Int32 = 5
    package static let inProduction: Int32 = 6

    package let systemIdentifier: UInt64
    package let state: Int32

    package init?(dataDirectory: String) {
        guard let bytes = OpenFile(dataDirectory + "/global/pg_control")?.read(limit: 20), bytes.count >= 8 else { return nil }
        let padded = bytes + [UInt8](repeating: 0, count: 20 - bytes.count)
        (systemIdentifier, state) = padded.withUnsafeBytes {
            ($0.loadUnaligned(as: UInt64.self), $0.loadUnaligned(fromByteOffset: 16, as: Int32.self))
        }
    }
}
