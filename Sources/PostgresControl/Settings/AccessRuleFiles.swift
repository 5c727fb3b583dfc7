import AccessRules
import ClusterModel
import Glibc
import Host

/// The operator's part of one server's `pg_hba.conf` and `pg_ident.conf`, and which version of the cluster's rules it came from.
struct AccessRuleFiles: Sendable {
    /// Both files as they were before PostgreSQL was asked about others.
    private struct Original: Codable {
        var hbaFile: String
        var hba: String
        var identFile: String
        var ident: String
    }

    /// Limit: copies of replaced files.
    private static let keptCopies: Int = 20

    let input: PostgresSettingsInput
    let layout: ConfigurationLayout

    private var markFile: String { input.ownDirectory + "/access-rules-version" }
    private var originalFile: String { input.ownDirectory + "/access-rules-original.json" }
    private var copyDirectory: String { input.ownDirectory + "/replaced-access-rules" }

    var context: AuthContext {
        var context: AuthContext = AuthContext()
        if let version = DataDirectory.version(input.dataDirectory) { context.major = version.major }
        context.interfaces = AccessRuleFiles.interfaces()
        context.read = { path in
            do throws(BastionError) { return try Files.read(path) } catch { return nil }
        }
        context.list = { directory in
            do throws(BastionError) { return try Files.list(directory) } catch { return nil }
        }
        return context
    }

    func operatorText() throws(BastionError) -> AccessText {
        AccessText(
            hba: ManagedBlock.operatorText(of: try Files.read(layout.hbaFile) ?? ""),
            ident: ManagedBlock.operatorText(of: try Files.read(layout.identFile) ?? ""))
    }

    /// What the files would say with `text` in them. Contains any passwords.
    func lines(of text: AccessText) throws(BastionError) -> RuleLines {
        var complete: AccessText = text
        if text.ident == nil { complete.ident = try operatorText().ident }
        let lines: RuleLines = try complete.lines(hbaPath: layout.hbaFile, identPath: layout.identFile, context: context)
        guard !lines.isRedacted else {
            throw BastionError(
                .invalidConfiguration, "a password in the access rules is \(Redactor.mark)",
                hint: "run `pgbastion hba set` with a file that has the password")
        }
        return lines
    }

    // MARK: Versions

    /// The mark in the block travels with the file into a clone. The one in the state directory survives a file that was overwritten.
    func appliedMark() throws(BastionError) -> String? {
        if let mark = ManagedBlock.mark(in: try Files.read(layout.hbaFile) ?? "") { return mark }
        return try Files.read(markFile)
    }

    /// The operator's text, if it is what the server has loaded and was edited since the rules of `order` were written.
    func editedText(since order: AccessOrder, loaded: RuleLines) throws(BastionError) -> AccessText? {
        guard input.managesHBA, !isInTrial, let written = order.text, try appliedMark() == order.mark else { return nil }
        var own: AccessText = try operatorText()
        if written.ident == nil { own.ident = nil }
        do throws(BastionError) {
            let edited: RuleLines = try lines(of: own).redacted
            let unedited: RuleLines = try lines(of: written).redacted
            return edited == loaded && edited != unedited && !edited.hba.isEmpty ? own : nil
        } catch {
            // `AccessWatch` and `hba diff` report a text that does not parse.
            return nil
        }
    }

    func remember(mark: String) throws(BastionError) {
        try DurableFiles.makeDirectory(input.ownDirectory)
        try DurableFiles.update(mark, at: markFile)
    }

    /// What admits the clients of a server that has no rules of the operator: a password, and TLS beyond loopback if it will offer TLS.
    var clientRules: String {
        let everybody: String = "host all all all scram-sha-256\n"
        guard willOfferTLS else { return everybody }
        return "host all all 127.0.0.0/8 scram-sha-256\nhost all all ::1/128 scram-sha-256\nhostnossl all all all reject\n" + everybody
    }

    /// As `SettingsApplier` will decide it.
    private var willOfferTLS: Bool {
        let names: Set<String> = SettingsApplier.encryptionNames
        let given: [String: String] = input.firstParameters.filter { names.contains($0.key) }
        let written: [OperatorSettings.Entry] = [layout.configFile, Paths.parent(of: layout.configFile) + "/postgresql.auto.conf"]
            .flatMap { OperatorSettings.entries(of: names, in: $0) }
        guard !given.isEmpty || !written.isEmpty else { return input.certificate != nil }
        return OperatorSettings.isOn(value: given["ssl"] ?? written.last { $0.name == "ssl" }?.value)
    }

    /// For data that came without `pg_hba.conf`. The cluster's rules, if it has any, replace these before the server starts.
    func writeFirstRules() throws(BastionError) {
        guard input.managesHBA, !Files.exists(layout.hbaFile) else { return }
        try DurableFiles.remove(markFile)
        try DurableFiles.write("local all all peer\n" + clientRules, to: layout.hbaFile)
    }

    /// Copies what `text` is about to replace, and deletes the oldest copies.
    func keepCopies(before text: AccessText) throws(BastionError) {
        let old: AccessText = try operatorText()
        for (name, present, new) in [("pg_hba.conf", old.hba, text.hba), ("pg_ident.conf", old.ident ?? "", text.ident)] {
            guard let new, new != present, !present.isEmpty else { continue }
            try DurableFiles.makeDirectory(copyDirectory)
            try DurableFiles.write(present, to: Paths.unused("\(copyDirectory)/\(name).\(input.timestamp())"))
            for stale in (try Files.list(copyDirectory) ?? []).filter({ $0.hasPrefix(name) }).sorted().dropLast(Self.keptCopies) {
                try DurableFiles.remove(copyDirectory + "/" + stale)
            }
        }
    }

    // MARK: Trials

    var isInTrial: Bool { Files.exists(originalFile) }

    /// PostgreSQL checks only the files that it uses, so others must be put in their place for a moment.
    func beginTrial(of text: AccessText) throws(BastionError) {
        let original: Original = Original(
            hbaFile: layout.hbaFile, hba: try Files.read(layout.hbaFile) ?? "", identFile: layout.identFile,
            ident: try Files.read(layout.identFile) ?? "")
        try DurableFiles.write(try OwnJSON.encode(original, originalFile), to: originalFile)
        try replace(file: layout.hbaFile, with: ManagedBlock.block(of: original.hba) + text.hba)
        if let ident = text.ident { try replace(file: layout.identFile, with: ManagedBlock.block(of: original.ident) + ident) }
    }

    /// Puts the old files back, also after a crash in the middle of a trial.
    func endTrial() throws(BastionError) {
        guard let text = try Files.read(originalFile) else { return }
        let original: Original = try OwnJSON.decode(Original.self, text, originalFile)
        for (file, text) in [(original.hbaFile, original.hba), (original.identFile, original.ident)] where Files.exists(file) {
            try replace(file: file, with: text)
        }
        try DurableFiles.remove(originalFile)
    }

    private func replace(file: String, with text: String) throws(BastionError) {
        try DurableFiles.update(text, at: file, mode: LocalConfiguration.mode(of: file))
    }

    private static func interfaces() -> [InterfaceAddress] {
        func bytes(_ address: UnsafeMutablePointer<sockaddr>?) -> [UInt8]? {
            guard let address else { return nil }
            switch Int32(address.pointee.sa_family) {
            case AF_INET: return withUnsafeBytes(of: UnsafeRawPointer(address).loadUnaligned(as: sockaddr_in.self).sin_addr) { Array($0) }
            case AF_INET6:
                return withUnsafeBytes(of: UnsafeRawPointer(address).loadUnaligned(as: sockaddr_in6.self).sin6_addr) { Array($0) }
            default: return nil
            }
        }
        var first: UnsafeMutablePointer<ifaddrs>?
        guard getifaddrs(&first) == 0, let first else { return InterfaceAddress.loopback }
        defer { freeifaddrs(first) }
        return sequence(first: first) { $0.pointee.ifa_next }.compactMap { entry in
            guard let address = bytes(entry.pointee.ifa_addr), let mask = bytes(entry.pointee.ifa_netmask) else { return nil }
            return InterfaceAddress(address: address, mask: mask)
        }
    }
}
