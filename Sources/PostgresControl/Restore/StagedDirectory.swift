import ClusterModel
import DataCore
import Host

/// A new data directory that is built beside its final place and renamed when it is complete (AG4).
struct StagedDirectory: Sendable {
    let path: String
    private let place: DataPlace
    private let walDisk: OutsidePlace?
    private let input: PostgresSettingsInput

    /// Where the WAL is staged if it has a disk of its own.
    var walDirectory: String? { walDisk?.aside("init") }

    /// Deletes what an interrupted attempt left. nil if that attempt was complete and has now been put in place.
    init?(_ input: PostgresSettingsInput) throws(BastionError) {
        place = DataPlace(input.dataDirectory)
        try place.requireRights()
        if Files.exists(place.path + "/" + DataPlace.madeName) {
            try place.settle(place.path + "/" + DataPlace.madeName)
            return nil
        }
        path = place.aside(DataPlace.stagingName)
        walDisk = try OutsidePlace.all(of: place.path).first
        self.input = input
        try LeftoverPrograms.end(dataDirectory: input.dataDirectory)
        try delete()
        try DurableFiles.makeDirectory(Paths.parent(of: path), mode: 0o755)
        try DurableFiles.makeDirectory(input.ownDirectory)
        // These describe data that are gone.
        for file in [input.markerFile, input.recoveredPointFile] { try DurableFiles.remove(file) }
    }

    private func delete() throws(BastionError) {
        for staged in [path, walDirectory].compactMap({ $0 }) {
            try TreeDeleter(input).delete(generated: staged, reason: "an unfinished data directory")
        }
    }

    /// Builds the directory and puts it in place, as a `Replacement` without old data. Its journal is the directory's name.
    ///
    /// - Parameter discard: Deletes what a failed `build` left in other places.
    func fill<Value: Sendable>(
        isolation: isolated (any Actor)? = #isolation, build: () async throws(BastionError) -> Value,
        discard: () throws(BastionError) -> Void = { () throws(BastionError) in }
    ) async throws(BastionError) -> Value {
        // In a fixed place the files are moved one by one, so the name tells the next attempt to complete that.
        let complete: String = place.isFixed ? place.path + "/" + DataPlace.madeName : path
        var value: Value?
        try await Replacement().run(isolation: isolation) { (step: Replacement.Step) throws(BastionError) in
            switch step {
            case .stage: value = try await build()
            // Drawn before the directory is there; whoever sees the directory first binds the id to it.
            case .record(.committed): try DataIdentity.drawn().write(input.dataIDFile)
            case .displace: if let walDisk, let walDirectory { try walDisk.settle(walDirectory, of: path) }
            case .record(.installing): if complete != path { try DurableFiles.move(path, to: complete) }
            case .install: try place.settle(complete)
            case .verify: try DataDirectory.verify(place.path, major: nil)
            case .discard:
                try LeftoverPrograms.end(dataDirectory: input.dataDirectory)
                try delete()
                try discard()
            case .inspect, .record(.installed), .retire, .revert: break
            }
        }
        guard let value else { preconditionFailure("\"\(place.path)\" was installed without being built") }
        return value
    }
}
