import ClusterModel

/// A new data directory that is built beside its final place and renamed when it is complete (AG4).
struct StagedDirectory: Sendable {
    let path: String
    private let place: DataPlace
    private let walDisk: OutsidePlace?
    private let dataIDFile: String
    private let deleter: TreeDeleter

    /// Where the WAL is staged if it has a disk of its own.
    var walDirectory: String? { walDisk?.aside("init") }

    /// Deletes what an interrupted attempt left. nil if that attempt was complete and has now been put in place.
    init?(_ input: PostgresSettingsInput) throws(BastionError) {
        place = DataPlace(input.dataDirectory)
        try place.requireRights()
        if DurableFiles.exists(place.path + "/" + DataPlace.madeName) {
            try place.settle(place.path + "/" + DataPlace.madeName)
            return nil
        }
        path = place.aside(DataPlace.stagingName)
        walDisk = try OutsidePlace.all(of: place.path).first
        dataIDFile = input.dataIDFile
        deleter = TreeDeleter(input)
        try LeftoverPrograms.end(dataDirectory: input.dataDirectory)
        try delete()
        try DurableFiles.makeDirectory(DurableFiles.parent(of: path), mode: 0o755)
        try DurableFiles.makeDirectory(input.ownDirectory)
        // These describe data that are gone.
        for file in [input.markerFile, input.recoveredPointFile] { try DurableFiles.remove(file) }
    }

    func delete() throws(BastionError) {
        for staged in [path, walDirectory].compactMap({ $0 }) {
            try deleter.delete(generated: staged, reason: "an unfinished data directory")
        }
    }

    func putInPlace() throws(BastionError) {
        // Drawn before the directory is there; whoever sees the directory first binds the id to it.
        try DataIdentity.drawn().write(dataIDFile)
        if let walDisk, let walDirectory { try walDisk.settle(walDirectory, of: path) }
        guard place.isFixed else { return try place.settle(path) }
        let complete = place.path + "/" + DataPlace.madeName
        try DurableFiles.move(path, to: complete)
        try place.settle(complete)
    }
}
