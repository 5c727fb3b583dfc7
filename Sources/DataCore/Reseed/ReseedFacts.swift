/// Everything that `ReseedPlan` depends on. Collecting these facts changes nothing on the node.
package struct ReseedFacts: Sendable, Hashable {
    /// A file system that receives the data directory, the WAL or a tablespace. Each one is listed once.
    package struct FileSystem: Sendable, Hashable {
        /// A directory on it. Identifies it in `Quarantined.bytes` and in messages.
        package var path: String
        package var freeBytes: UInt64
        /// The part of the copy that is known to go here.
        package var copyBytes: UInt64
        /// What deleting the current data would free here.
        package var currentBytes: UInt64
        package var hasTablespaceOfUnknownSize: Bool = false

        package init(path: String, freeBytes: UInt64, copyBytes: UInt64 = 0, currentBytes: UInt64 = 0) {
            self.path = path
            self.freeBytes = freeBytes
            self.copyBytes = copyBytes
            self.currentBytes = currentBytes
        }
    }

    package struct Quarantined: Sendable, Hashable {
        package var data: OldData
        /// What deleting it would free, by `FileSystem.path`.
        package var bytes: [String: UInt64]

        package init(data: OldData, bytes: [String: UInt64]) {
            self.data = data
            self.bytes = bytes
        }
    }

    package struct Method: Sendable, Hashable {
        package var name: String
        /// The method's program, if it is not installed.
        package var missingProgram: String?

        package init(name: String, missingProgram: String? = nil) {
            self.name = name
            self.missingProgram = missingProgram
        }

        /// The method whose copy never came to stream is passed over, with those before it, if a later one can run.
        package static func toTry(_ methods: [Method], afterFailureOf failed: String?) -> [Method] {
            let rest: ArraySlice<Method> = methods.drop { $0.name != failed }.dropFirst()
            return rest.contains { $0.missingProgram == nil } ? Array(rest) : methods
        }
    }

    package var node: String
    package var dataDirectory: String
    /// Seconds since 1970.
    package var now: Int64
    package var hasCurrentData: Bool = true
    /// The data directory cannot be renamed, so old and new data both lie inside it.
    package var isMountPoint: Bool = false
    /// `--keep-old`; nil for the default retention.
    package var keepOldSeconds: UInt64?
    /// In the order in which they are tried.
    package var methods: [Method] = [Method(name: "basebackup")]
    /// Why the source cannot be copied; nil if it answers.
    package var sourceError: String?
    /// The size of the whole copy; nil if the source does not tell.
    package var copyBytes: UInt64?
    /// The data directory's is the first. Their free space includes what `unfinishedCopies` occupy.
    package var fileSystems: [FileSystem] = []
    /// Oldest first.
    package var quarantined: [Quarantined] = []
    /// Left by an interrupted clone, restore or initdb.
    package var unfinishedCopies: [String] = []

    package init(node: String, dataDirectory: String, now: Int64) {
        self.node = node
        self.dataDirectory = dataDirectory
        self.now = now
    }
}
