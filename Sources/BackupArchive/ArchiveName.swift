/// File names in a backup location, local or off-site.
package enum ArchiveName {
    package static let encryptedSuffix: String = ".age"
    package static let summarySuffix: String = ".json"
    package static let checksumSuffix: String = ".sha256"
    package static let pinSuffix: String = ".keep"
    package static let quarantineSuffix: String = ".quarantine"

    package static func isArchive(_ name: String) -> Bool {
        withoutQuarantine(name).hasSuffix(BackupRepository.suffix) || isEncrypted(name)
    }

    package static func isEncrypted(_ name: String) -> Bool { withoutQuarantine(name).hasSuffix(BackupRepository.suffix + encryptedSuffix) }

    /// Archives, except partial files and the link to the newest.
    package static func isListed(_ name: String) -> Bool {
        isArchive(name) && !name.hasPrefix(".") && !name.hasPrefix(BackupRepository.latestName)
    }

    /// Whether the name has the `…Z-e<epoch>-i<index>-…` of an archive id.
    package static func containsID(_ name: String) -> Bool { name.contains("Z-e") && name.contains("-i") }

    private static func withoutQuarantine(_ name: String) -> Substring {
        name.dropLast(name.hasSuffix(quarantineSuffix) ? quarantineSuffix.count : 0)
    }
}
