import Testing

/// Which commands take an off-site location as `--dir`.
@Suite struct LocationArgumentTests {
    private static let locations: [String] = ["s3://bucket/pgbastion", "sftp://backup@vault/srv/pgbastion", "backup@vault:/srv/pgbastion"]

    @Test(arguments: [
        "config init --join node1 --from-backup latest", "restore latest", "backup create", "backup list", "backup show latest",
        "backup verify", "backup drill", "backup prune", "backup keep latest", "backup unkeep latest", "backup diff latest latest",
    ])
    func `every command that takes a backup location takes an off-site one`(command: String) async {
        for location in Self.locations {
            let run = await Run("\(command) --dir \(location)")
            #expect(run.status == 0, "\(location): \(run.errors)")
        }
    }

    @Test(arguments: ["alerts export --dir", "sandbox start --dir", "config init --bootstrap --out", "backup drill --temp"])
    func `an option for a local path refuses an off-site location`(command: String) async {
        for location in Self.locations {
            let run = await Run("\(command) \(location)")
            #expect(run.status == 64 && run.errors.contains("takes a path on this machine"), "\(location): \(run.errors)")
        }
    }
}
