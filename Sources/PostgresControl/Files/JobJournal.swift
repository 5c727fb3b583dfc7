import ClusterModel
import DataCore
import Host

/// D48, SE1: the journal of a clone or a rewind, which is its `JobMarker` and the data id.
struct JobJournal: Sendable {
    /// Of the previous job, until this one commits.
    let former: JobMarker?
    private let input: PostgresSettingsInput
    private let identity: DataIdentity = DataIdentity.drawn()
    private let kind: JobMarker.Kind
    private var formerIdentity: String?

    init(kind: JobMarker.Kind, input: PostgresSettingsInput) throws(BastionError) {
        self.kind = kind
        self.input = input
        former = try JobMarker.read(input.markerFile)
    }

    /// Names the job's directories.
    var id: String { identity.id.short }
    /// The data directory may hold files of the previous job's source.
    var followsInterruptedJob: Bool { former?.isComplete == false }

    /// - Parameter method: See `JobMarker.method`.
    mutating func record(_ stage: Replacement.Stage, method: String? = nil) throws(BastionError) {
        switch stage {
        case .committed:
            if kind == .rewind { try DamageRecord.extend(to: identity.id, input: input) }
            formerIdentity = try Files.read(input.dataIDFile)
            try JobMarker(kind: kind, id: id, isComplete: false).write(input.markerFile)
            try identity.write(input.dataIDFile)
        case .installing: break  // Neither job is resumed: an interrupted one is followed by a new clone.
        case .installed:
            try DataIdentity(id: identity.id, inode: FileStamp(input.dataDirectory)?.inode).write(input.dataIDFile)
            try JobMarker(kind: kind, id: id, isComplete: true, method: method).write(input.markerFile)
        }
    }

    /// The data id comes first, so that the old data is never usable under the new one.
    func revert() throws(BastionError) {
        if let formerIdentity { try DurableFiles.update(formerIdentity, at: input.dataIDFile) }
        if let former { try former.write(input.markerFile) } else { try DurableFiles.remove(input.markerFile) }
    }
}
