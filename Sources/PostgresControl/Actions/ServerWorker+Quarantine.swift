import ClusterModel

extension ServerWorker {
    /// D49: nothing is wiped; the directory gets another name and keeps the reason beside its files.
    func quarantine(_ reason: String) throws(BastionError) {
        try requireStopped()
        try LeftoverPrograms.end(dataDirectory: input.dataDirectory)
        if DataDirectory.state(input.dataDirectory) == .present {
            let target = try Quarantine(input).admitDataDirectory()
            try DurableFiles.write(reason + "\n", to: target + "/pgbastion.quarantine")
        }
        try DurableFiles.remove(input.markerFile)
    }
}
