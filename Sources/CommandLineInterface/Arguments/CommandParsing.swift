import ArgumentParser
import ClusterModel
import Operations
import Synchronization

extension CommandEntry {
    /// What the words behind the command say, with what the environment adds.
    func parse(_ arguments: [String], environment: [String: String]) -> CommandTree.Resolution {
        guard !isHidden else {
            var raw = ParsedArguments()
            raw.set("arguments", arguments)
            return .command(self, raw)
        }
        return ProjectedCommand.$entry.withValue(self) {
            ProjectedCommand.$given.withValue(GivenValues()) { parseOnce(arguments, environment) }
        }
    }

    private func parseOnce(_ arguments: [String], _ environment: [String: String]) -> CommandTree.Resolution {
        do {
            var parsed = try ProjectedCommand.parse(arguments).values
            if let complaint = parsed.fill(self.arguments, from: environment) { return .wrong("Error: \(complaint)") }
            return .command(self, parsed)
        } catch {
            guard ProjectedCommand.exitCode(for: error) != .success else { return .help(self) }
            // The parser's own text, with usage and a suggestion.
            return .wrong(withOwnGuess(Self.brief(ProjectedCommand.fullMessage(for: error), fullName)))
        }
    }

    /// The parser answers a line without any argument with the whole help; usage is enough.
    private static func brief(_ message: String, _ fullName: String) -> String {
        let blocks = blocks(of: message)
        guard blocks.contains(where: { $0.hasPrefix("OVERVIEW:") }), let first = blocks.first else { return message }
        return "\(first)\nUsage: \(ProjectedCommand.usageString())\n"
            + "  See '\(fullName) --help' for more information."
    }

    /// Usage, arguments and options, the common ones last; `columns` nil: as wide as the terminal.
    func help(columns: Int?) -> String {
        let message = ProjectedCommand.$entry.withValue(self) { ProjectedCommand.helpMessage(columns: columns) }
        let blocks = Self.blocks(of: message)
        let common = blocks.filter { $0.hasPrefix("COMMON OPTIONS:") }
        return (blocks.filter { !$0.hasPrefix("COMMON OPTIONS:") } + common).joined(separator: "\n\n")
    }

    /// The parts of a message that empty lines separate.
    private static func blocks(of message: String) -> [String] {
        var blocks: [[Substring]] = [[]]
        for line in message.split(separator: "\n", omittingEmptySubsequences: false) {
            if line.isEmpty { blocks.append([]) } else { blocks[blocks.count - 1].append(line) }
        }
        return blocks.filter { !$0.isEmpty }.map { $0.joined(separator: "\n") }
    }
}

/// The one command type the argument parser sees; `entry` says which command it is for the present call.
///
/// The parser finds a command's arguments by reflection on a fresh value and reads them through `Decodable`. Both are
/// given by hand here, so that no parameter list has to be repeated as stored properties.
private struct ProjectedCommand: ParsableCommand, CustomReflectable {
    @TaskLocal static var entry = CommandEntry(HelpCommand())
    @TaskLocal static var given = GivenValues()
    static var configuration: CommandConfiguration {
        CommandConfiguration(commandName: entry.fullName, abstract: entry.summary, discussion: entry.discussion)
    }
    private static let commonKey = "common"

    var values = ParsedArguments()

    init() {}

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: TextKey.self)
        for argument in Self.entry.ownArguments { try argument.read(from: container, into: &values) }
        guard !Self.entry.commonArguments.isEmpty else { return }
        let group = try container.decode(OptionGroup<CommonArguments>.self, forKey: TextKey(Self.commonKey))
        values.merge(group.wrappedValue.values)
    }

    var customMirror: Mirror {
        var children = Self.entry.ownArguments.map { Mirror.Child(label: $0.name, value: $0.wrapper) }
        if !Self.entry.commonArguments.isEmpty {
            let group = OptionGroup<CommonArguments>(title: "Common options")
            children.append(Mirror.Child(label: Self.commonKey, value: group))
        }
        return Mirror(self, children: children)
    }

    /// The options that many commands have, in a section of their own in the help.
    struct CommonArguments: ParsableArguments, CustomReflectable {
        var values = ParsedArguments()

        init() {}

        init(from decoder: any Decoder) throws {
            let container = try decoder.container(keyedBy: TextKey.self)
            for argument in ProjectedCommand.entry.commonArguments {
                try argument.read(from: container, into: &values)
            }
        }

        var customMirror: Mirror {
            let arguments = ProjectedCommand.entry.commonArguments
            return Mirror(self, children: arguments.map { Mirror.Child(label: $0.name, value: $0.wrapper) })
        }
    }
}

/// The values of the options that take one, during one parse: of two different ones the parser would take the last without a word.
private final class GivenValues: Sendable {
    private let values = Mutex<[String: String]>([:])

    /// The value that was given before, when it is another one.
    func other(than text: String, of name: String) -> String? {
        values.withLock { values in
            let before = values.updateValue(text, forKey: name)
            return before == text ? nil : before
        }
    }
}

extension ParameterDefinition {
    /// The property wrapper a hand-written command would declare for this argument.
    fileprivate var wrapper: Any {
        if kind == .flag { return Flag(wrappedValue: false, name: names, help: argumentHelp) }
        let checked = checking
        switch (position != nil, kind == .textList, isRequired) {
        case (true, true, true): return Argument<[String]>(help: argumentHelp, transform: checked)
        case (true, true, false): return Argument<[String]>(wrappedValue: [], help: argumentHelp, transform: checked)
        case (true, false, true): return Argument<String>(help: argumentHelp, transform: checked)
        case (true, false, false): return Argument<String?>(help: argumentHelp, transform: checked)
        case (false, true, true): return Option<[String]>(name: names, help: argumentHelp, transform: checked)
        case (false, true, false):
            return Option<[String]>(wrappedValue: [], name: names, help: argumentHelp, transform: checked)
        case (false, false, true): return Option<String>(name: names, help: argumentHelp, transform: checked)
        case (false, false, false): return Option<String?>(name: names, help: argumentHelp, transform: checked)
        }
    }

    fileprivate func read(
        from container: KeyedDecodingContainer<TextKey>, into values: inout ParsedArguments
    ) throws {
        let key = TextKey(name)
        if kind == .flag {
            if try container.decode(Flag<Bool>.self, forKey: key).wrappedValue { values.setFlag(name) }
            return
        }
        let given: [String] =
            switch (position != nil, kind == .textList, isRequired) {
            case (true, true, _): try container.decode(Argument<[String]>.self, forKey: key).wrappedValue
            case (true, false, true): [try container.decode(Argument<String>.self, forKey: key).wrappedValue]
            case (true, false, false):
                [try container.decode(Argument<String?>.self, forKey: key).wrappedValue].compactMap { $0 }
            case (false, true, _): try container.decode(Option<[String]>.self, forKey: key).wrappedValue
            case (false, false, true): [try container.decode(Option<String>.self, forKey: key).wrappedValue]
            case (false, false, false):
                [try container.decode(Option<String?>.self, forKey: key).wrappedValue].compactMap { $0 }
            }
        values.set(name, given)
    }

    private var checking: @Sendable (String) throws -> String {
        { text in
            if let complaint = ValueText.complaint(text, for: self) { throw ValidationError(complaint) }
            // Aliases and wrappers give common options, and whoever calls them gives their own after them.
            if !isCommon, position == nil, kind != .textList, let other = ProjectedCommand.given.other(than: text, of: name) {
                throw ValidationError("it takes one value, and '\(other)' was given as well")
            }
            return text
        }
    }

    private var names: NameSpecification {
        var elements: [NameSpecification.Element] = []
        if let letter = shortOption?.last { elements.append(.customShort(letter)) }
        if longOption != nil { elements.append(.customLong(hyphenated)) }
        return NameSpecification(elements)
    }

    private var argumentHelp: ArgumentHelp {
        var text = help
        if !choices.isEmpty { text += " (\(choices.joined(separator: ", ")))" }
        if let defaultText { text += " (default: \(defaultText))" }
        if let environmentVariable { text += " [\(environmentVariable)]" }
        return ArgumentHelp(stringLiteral: text).named(kind == .flag ? nil : shownValueName)
    }
}

extension ArgumentHelp {
    fileprivate func named(_ valueName: String?) -> ArgumentHelp {
        var copy = self
        copy.valueName = valueName
        return copy
    }
}
