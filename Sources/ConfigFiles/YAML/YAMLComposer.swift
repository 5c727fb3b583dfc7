import CLibYAML
import ClusterModel

/// Builds a `YAMLNode` from libyaml's events and notes what is refused.
///
/// Safety: the buffer given to `init` must outlive the composer; libyaml reads from it until the last event.
struct YAMLComposer {
    private let input: UnsafeBufferPointer<UInt8>
    private let limits: YAMLLimits
    private var problems: [YAMLProblem] = []
    /// What was understood of the document before the place behind which nothing can be.
    private var partial: YAMLNode?
    /// nil for a strict reading.
    private(set) var anchors: YAMLAnchors?

    init(_ input: UnsafeBufferPointer<UInt8>, limits: YAMLLimits, isStrict: Bool) {
        self.input = input
        self.limits = limits
        anchors = isStrict ? nil : YAMLAnchors()
    }

    /// Nothing more can be understood after this; the error was noted.
    private struct Unreadable: Error {}

    mutating func compose() -> YAMLReading {
        // The parser keeps its own address from `yaml_parser_set_input_string` on: it needs one place for all calls.
        let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        defer { parser.deallocate() }
        guard yaml_parser_initialize(parser) == 1 else {
            note(.syntax, "could not start the YAML reader: out of memory", at: .start)
            return YAMLReading(node: nil, isComplete: false, problems: problems)
        }
        defer { yaml_parser_delete(parser) }
        yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
        yaml_parser_set_input_string(parser, input.baseAddress, input.count)
        do throws(Unreadable) {
            let node = try document(parser)
            return YAMLReading(node: node, isComplete: true, problems: problems)
        } catch {
            return YAMLReading(node: partial, isComplete: false, problems: problems)
        }
    }

    private mutating func document(_ parser: UnsafeMutablePointer<yaml_parser_t>) throws(Unreadable) -> YAMLNode {
        var root: YAMLNode?
        while true {
            let event = try next(parser)
            switch event.type {
            case YAML_STREAM_START_EVENT, YAML_DOCUMENT_END_EVENT: break
            case YAML_DOCUMENT_START_EVENT:
                guard root == nil else {
                    partial = root
                    note(.severalDocuments, "a second document begins here; one file holds one document", at: event.position)
                    throw Unreadable()
                }
                if event.hasDirective, anchors == nil {
                    note(.refusedFeature, "directives are not supported", at: event.position, hint: "remove the lines that begin with %")
                }
                root = try value(try next(parser), depth: 0, parser)
            default:
                return root ?? YAMLNode(.scalar("", plain: true), at: .start)
            }
        }
    }

    /// The value that begins with `event`.
    private mutating func value(
        _ event: ParsedEvent, depth: Int, _ parser: UnsafeMutablePointer<yaml_parser_t>
    ) throws(Unreadable) -> YAMLNode {
        if let alias = event.alias {
            do throws(YAMLAnchors.Refusal) {
                if let node = try anchors?.resolve(name: alias, depth: depth) { return node }
            } catch {
                note(error.kind, error.message, at: event.position, to: event.end)
                throw Unreadable()
            }
        }
        let node = try writtenValue(event, depth: depth, parser)
        if let name = event.anchor { anchors?.define(name: name, as: node) }
        return node
    }

    private mutating func writtenValue(
        _ event: ParsedEvent, depth: Int, _ parser: UnsafeMutablePointer<yaml_parser_t>
    ) throws(Unreadable) -> YAMLNode {
        if event.anchor != nil, anchors == nil {
            note(
                .refusedFeature, "anchors are not supported", at: event.position, to: event.end,
                hint: "write the value out where it is used")
        }
        let isTaggedText = anchors != nil && event.type == YAML_SCALAR_EVENT && event.tag == "tag:yaml.org,2002:str"
        if let tag = event.tag, !isTaggedText {
            note(.refusedFeature, "tags are not supported: \"\(tag)\"", at: event.position, to: event.end)
        }
        switch event.type {
        case YAML_SCALAR_EVENT:
            if event.text.utf8.count > limits.scalarBytes {
                note(.limit, "a text has more than \(limits.scalarBytes) bytes", at: event.position)
            }
            return YAMLNode(.scalar(event.text, plain: event.isPlain && !isTaggedText), at: event.position, to: event.end)
        case YAML_SEQUENCE_START_EVENT:
            try enter(depth, at: event.position)
            let elements = try elements(from: event, depth: depth + 1, parser)
            return YAMLNode(.sequence(elements), at: event.position, to: TextPosition(parser.pointee.mark))
        case YAML_MAPPING_START_EVENT:
            try enter(depth, at: event.position)
            let entries = try entries(from: event, depth: depth + 1, parser)
            return YAMLNode(.mapping(entries), at: event.position, to: TextPosition(parser.pointee.mark))
        default:
            note(
                .refusedFeature, "aliases are not supported", at: event.position, to: event.end,
                hint: "write the value out where it is used")
            return YAMLNode(.invalid, at: event.position)
        }
    }

    private mutating func enter(_ depth: Int, at position: TextPosition) throws(Unreadable) {
        guard depth >= YAMLDocument.maximumDepth else { return }
        note(.limit, "lists and sections are nested deeper than \(YAMLDocument.maximumDepth)", at: position)
        throw Unreadable()
    }

    private mutating func elements(
        from start: ParsedEvent, depth: Int, _ parser: UnsafeMutablePointer<yaml_parser_t>
    ) throws(Unreadable) -> [YAMLNode] {
        var elements: [YAMLNode] = []
        do throws(Unreadable) {
            while true {
                let event = try next(parser)
                if event.type == YAML_SEQUENCE_END_EVENT { return elements }
                elements.append(try value(event, depth: depth, parser))
            }
        } catch {
            if let rest = partial { elements.append(rest) }
            partial = YAMLNode(.sequence(elements), at: start.position)
            throw error
        }
    }

    private mutating func entries(
        from start: ParsedEvent, depth: Int, _ parser: UnsafeMutablePointer<yaml_parser_t>
    ) throws(Unreadable) -> [YAMLEntry] {
        var entries: [YAMLEntry] = []
        var merged: [YAMLEntry] = []
        var firstLine: [String: Int] = [:]
        var pending: (text: String, position: TextPosition)?
        do throws(Unreadable) {
            while true {
                let event = try next(parser)
                if event.type == YAML_MAPPING_END_EVENT { return anchors == nil ? entries : YAMLAnchors.deduplicated(merged + entries) }
                let key = try value(event, depth: depth, parser)
                pending = key.text.map { ($0, key.position) }
                let definitions = anchors?.definitions
                let value = try value(try next(parser), depth: depth, parser)
                pending = nil
                if anchors != nil, key.content == .scalar("<<", plain: true) {
                    let added = YAMLAnchors.entries(merging: value)
                    if added == nil { note(.syntax, "a merge key needs a section or a list of sections", at: key.position, to: event.end) }
                    merged += added ?? []
                    continue
                }
                guard let text = accepted(key, event.end, &firstLine) else { continue }
                if depth == 1, anchors?.definitions != definitions { anchors?.sections.insert(text) }
                entries.append(YAMLEntry(key: text, position: key.position, value: value))
            }
        } catch {
            if let pending, let rest = partial, firstLine[pending.text] == nil {
                entries.append(YAMLEntry(key: pending.text, position: pending.position, value: rest))
            }
            partial = YAMLNode(.mapping(entries), at: start.position)
            throw error
        }
    }

    /// The text of a key that may stand in a mapping with the keys before it.
    private mutating func accepted(_ key: YAMLNode, _ end: TextPosition, _ firstLine: inout [String: Int]) -> String? {
        guard case .scalar(let text, let isPlain) = key.content else {
            if key.content != .invalid { note(.syntax, "a key must be a single text, not \(key.kind)", at: key.position) }
            return nil
        }
        if isPlain, text == "<<" {
            note(.refusedFeature, "merge keys are not supported", at: key.position, to: end, hint: "write the values out")
            return nil
        }
        if let line = firstLine[text], anchors == nil {
            note(
                .duplicateKey, "duplicate key \"\(Diagnostic.excerpt(text))\"; it is also in line \(line)", at: key.position, to: end)
            return nil
        }
        firstLine[text] = key.position.line
        return text
    }

    // MARK: libyaml

    private mutating func next(_ parser: UnsafeMutablePointer<yaml_parser_t>) throws(Unreadable) -> ParsedEvent {
        guard problems.count < YAMLDocument.maximumErrors else {
            note(.syntax, "more errors follow", at: TextPosition(parser.pointee.mark))
            throw Unreadable()
        }
        var event = yaml_event_t()
        guard yaml_parser_parse(parser, &event) == 1 else {
            noteSyntaxError(parser)
            throw Unreadable()
        }
        defer { yaml_event_delete(&event) }
        return ParsedEvent(event)
    }

    private mutating func noteSyntaxError(_ parser: UnsafeMutablePointer<yaml_parser_t>) {
        let problem = parser.pointee.problem.map { String(cString: $0) } ?? "the text is not YAML"
        let context = parser.pointee.context.map { " " + String(cString: $0) } ?? ""
        // What cannot be a character is met long before the parser comes there: only its byte is told.
        let isReaderError = parser.pointee.error == YAML_READER_ERROR
        let position = isReaderError ? position(ofByte: parser.pointee.problem_offset) : TextPosition(parser.pointee.problem_mark)
        let tab = problem.contains("cannot start any token") ? "indent with spaces, and quote special characters" : nil
        // The parser notices it on that line or the next.
        let noBreak: String? = NoBreakSpace.hint(line: position.line, in: input) ?? NoBreakSpace.hint(line: position.line - 1, in: input)
        note(.syntax, "\(problem)\(context)", at: position, hint: noBreak ?? tab)
    }

    private func position(ofByte offset: Int) -> TextPosition {
        let before = String(decoding: input.prefix(offset), as: UTF8.self).unicodeScalars
        let lines = before.split(separator: "\n", omittingEmptySubsequences: false)
        return TextPosition(line: lines.count, column: (lines.last?.count ?? 0) + 1)
    }

    private mutating func note(
        _ kind: YAMLProblem.Kind, _ message: String, at position: TextPosition, to end: TextPosition? = nil, hint: String? = nil
    ) {
        problems.append(YAMLProblem(kind, at: position, to: end, message, hint: hint))
    }
}

/// What the composer needs of a libyaml event, copied so that the event can be freed at once.
private struct ParsedEvent {
    let type: yaml_event_type_t
    let position: TextPosition
    let end: TextPosition
    var anchor: String?
    /// The anchor that an alias refers to.
    var alias: String?
    var hasDirective = false
    var tag: String?
    var text = ""
    var isPlain = false

    init(_ event: yaml_event_t) {
        type = event.type
        position = TextPosition(event.start_mark)
        end = TextPosition(event.end_mark)
        switch event.type {
        case YAML_SCALAR_EVENT:
            let scalar = event.data.scalar
            anchor = scalar.anchor.map { String(cString: $0) }
            tag = ParsedEvent.string(scalar.tag)
            text = String(decoding: UnsafeBufferPointer(start: scalar.value, count: scalar.length), as: UTF8.self)
            isPlain = scalar.style == YAML_PLAIN_SCALAR_STYLE
        case YAML_SEQUENCE_START_EVENT:
            anchor = event.data.sequence_start.anchor.map { String(cString: $0) }
            tag = ParsedEvent.string(event.data.sequence_start.tag)
        case YAML_MAPPING_START_EVENT:
            anchor = event.data.mapping_start.anchor.map { String(cString: $0) }
            tag = ParsedEvent.string(event.data.mapping_start.tag)
        case YAML_ALIAS_EVENT: alias = event.data.alias.anchor.map { String(cString: $0) }
        case YAML_DOCUMENT_START_EVENT:
            let start = event.data.document_start
            hasDirective = start.version_directive != nil || start.tag_directives.start != start.tag_directives.end
        default: break
        }
    }

    private static func string(_ pointer: UnsafeMutablePointer<yaml_char_t>?) -> String? {
        pointer.map { Diagnostic.excerpt(String(cString: $0)) }
    }
}

extension TextPosition {
    /// libyaml counts from 0.
    fileprivate init(_ mark: yaml_mark_t) { self.init(line: Int(mark.line) + 1, column: Int(mark.column) + 1) }
}
