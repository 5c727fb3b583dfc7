import ClusterModel

/// A value as `config show` has it.
struct ShownValue: Sendable, Hashable {
    /// As it would be written; of a secret only that it is there.
    var text: String
    /// The secret behind `text`, for comparison only.
    var secret: Secret?
}

/// How values of one type are written: how one is read, what is said of a wrong one, and how it is shown.
struct ValueKind<Value: Sendable>: Sendable {
    let expected: String
    let form: ValueForm
    var isList = false
    var isSecret = false
    var isFreeText: Bool = false
    let read: @Sendable (ValueReader) -> Value?
    let show: @Sendable (Value) -> ShownValue?

    init(
        expected: String, form: ValueForm, isList: Bool = false, isSecret: Bool = false, isFreeText: Bool = false,
        read: @escaping @Sendable (ValueReader) -> Value?, show: @escaping @Sendable (Value) -> ShownValue?
    ) {
        (self.expected, self.form, self.isList, self.isSecret) = (expected, form, isList, isSecret)
        (self.isFreeText, self.read, self.show) = (isFreeText, read, show)
    }

    /// - Parameter parse: nil for a text that is no such value; `isPlain` says that it stands without quotes.
    init(
        _ expected: String, _ form: ValueForm = .text, text: @escaping @Sendable (Value) -> String = { "\($0)" },
        _ parse: @escaping @Sendable (_ text: String, _ isPlain: Bool) -> Value?
    ) {
        self.init(expected: expected, form: form) {
            $0.value(expected, parse)
        } show: {
            ShownValue(text: text($0))
        }
    }

    // MARK: kinds made of others

    static func optional<Wrapped>(_ kind: ValueKind<Wrapped>) -> Self where Value == Wrapped? {
        Self(expected: kind.expected, form: kind.form, isList: kind.isList, isSecret: kind.isSecret, isFreeText: kind.isFreeText) {
            kind.read($0).map { $0 }
        } show: {
            $0.flatMap(kind.show)
        }
    }

    static func list<Element>(
        of expected: String, _ form: ValueForm = .text, _ parse: @escaping @Sendable (_ text: String) -> Element?
    ) -> Self where Value == [Element] {
        Self(expected: expected, form: form, isList: true) {
            $0.list(expected) { text, _ in parse(text) }
        } show: { values in
            let words = values.map { "\($0)" }
            let shown = Redactor().redact(arguments: words)
            return ShownValue(
                text: shown.count == 1 ? shown[0] : "[\(shown.joined(separator: ", "))]",
                secret: shown == words ? nil : Secret(words.joined(separator: "\n")))
        }
    }
}

extension ValueKind where Value == [String] {
    /// A program and its arguments.
    static var command: ValueKind {
        ValueKind(expected: "a text", form: .text, isList: true, isFreeText: true) {
            $0.list("a text") { text, _ in text }
        } show: { words in
            let shown: [String] = FreeText.shown(arguments: words)
            return ShownValue(
                text: shown.count == 1 ? shown[0] : "[\(shown.joined(separator: ", "))]",
                secret: shown == words ? nil : Secret(words.joined(separator: "\n")))
        }
    }
}

extension ValueKind where Value == String {
    /// Any text, of which nothing is shown.
    static var freeText: ValueKind {
        ValueKind(expected: "a text", form: .text, isFreeText: true) {
            $0.value("a text") { text, _ in text }
        } show: {
            ShownValue(text: FreeText.shown(value: $0), secret: Secret($0))
        }
    }

    static var path: ValueKind { ValueKind("an absolute path", .path) { text, _ in normalizedPath(text) } }

    /// `text` without a slash at the end; nil when it is not absolute.
    static func normalizedPath(_ text: String) -> String? {
        guard text.hasPrefix("/"), text.utf8.count < 4096 else { return nil }
        var path = text[...]
        while path.count > 1, path.hasSuffix("/") { path = path.dropLast() }
        return String(path)
    }
}

extension ValueKind where Value == String? {
    /// An empty text is as good as none.
    static var text: ValueKind {
        ValueKind(expected: "a text", form: .text) {
            $0.value("a text") { text, _ in text.isEmpty ? .some(nil) : text }
        } show: {
            $0.map { ShownValue(text: $0) }
        }
    }
}

extension ValueKind where Value == Secret? {
    static var secret: ValueKind {
        ValueKind(expected: "a text", form: .text, isSecret: true) {
            $0.value("a text") { text, _ in text.isEmpty ? .some(nil) : Secret(text) }
        } show: {
            $0.map { ShownValue(text: $0.description, secret: $0) }
        }
    }
}

extension ValueKind where Value == Bool {
    static var flag: ValueKind {
        ValueKind("true or false", .flag) { text, isPlain in
            guard isPlain else { return nil }
            return ["true", "True", "TRUE"].contains(text) ? true : ["false", "False", "FALSE"].contains(text) ? false : nil
        }
    }

    /// Only `true` is accepted.
    static func alwaysOn(hint: String) -> ValueKind {
        ValueKind(expected: flag.expected, form: .constantFlag(true)) { reader in
            if flag.read(reader) == false {
                reader.collector.error(about: reader.name, "\(reader.name) cannot be switched off", hint: hint)
            }
            return nil
        } show: { _ in
            nil
        }
    }
}

extension ValueKind where Value == Int {
    static func integer(_ range: ClosedRange<Int>) -> ValueKind {
        ValueKind("a whole number from \(range.lowerBound) to \(range.upperBound)", .integer(range)) { text, isPlain in
            digits(text, isPlain).flatMap { range.contains($0) ? $0 : nil }
        }
    }
    /// Any number is read, so that another version gets a sentence of its own.
    static var version: ValueKind { ValueKind("a whole number", .integer(1...NodeConfiguration.supportedVersion)) { digits($0, $1) } }

    private static func digits(_ text: String, _ isPlain: Bool) -> Int? {
        isPlain && text.utf8.allSatisfy { (48...57).contains($0) } ? Int(text) : nil
    }
}

extension ValueKind where Value == TCPPort {
    static var port: ValueKind { ValueKind("a port from 1 to 65535", .port) { text, isPlain in isPlain ? TCPPort(text) : nil } }
}

extension ValueKind where Value == Duration {
    static func duration(_ range: ClosedRange<Duration>) -> ValueKind {
        let limits = "from \(TypedQuantity.text(range.lowerBound)) to \(TypedQuantity.text(range.upperBound))"
        let examples: [(text: String, duration: Duration)] = [
            ("30s", .seconds(30)), ("500ms", .milliseconds(500)), ("5m", .seconds(300)), ("12h", .seconds(43_200)),
        ]
        let fitting = examples.filter { range.contains($0.duration) }.prefix(2).map(\.text).joined(separator: " or ")
        return ValueKind("a duration \(limits), such as \(fitting)", .duration, text: { TypedQuantity.text($0) }) { text, _ in
            TypedQuantity.duration(text).flatMap { range.contains($0) ? $0 : nil }
        }
    }
}

extension ValueKind where Value == SizeValue {
    static var size: ValueKind {
        ValueKind("a size, such as 16MiB or a number of bytes", .size, text: \.exactText) { text, _ in SizeValue(text) }
    }
}

extension ValueKind where Value == SizeValue? {
    /// 0 is unlimited.
    static var limit: ValueKind {
        ValueKind(ValueKind<SizeValue>.size.expected, .size, text: { $0?.exactText ?? "0" }) { text, _ in
            SizeValue(text).map { $0.bytes == 0 ? nil : $0 }
        }
    }
    static var rate: ValueKind {
        let expected = "\"unlimited\" or a rate in bytes per second, such as 50MiB"
        return ValueKind(expected, .rate, text: { $0?.exactText ?? "unlimited" }) { text, _ in
            text == "unlimited" ? .some(nil) : SizeValue(text).map { $0.bytes == 0 ? nil : $0 }
        }
    }
}

extension ValueKind where Value: RawRepresentable & CaseIterable, Value.RawValue == String {
    /// One of the names of the type.
    static var choice: ValueKind {
        let names = Value.allCases.map(\.rawValue)
        return ValueKind("one of \(names.joined(separator: ", "))", .choice(names), text: \.rawValue) { text, _ in Value(rawValue: text) }
    }
}

extension ValueKind where Value == NodeConfiguration.LogLevel {
    /// In capitals or not.
    static var logLevel: ValueKind {
        let names = Value.allCases.map(\.rawValue)
        let patterns = names.map { $0.map { "[\($0)\($0.uppercased())]" }.joined() }
        return ValueKind("one of \(names.joined(separator: ", "))", .pattern("^(\(patterns.joined(separator: "|")))$"), text: \.rawValue) {
            text, _ in Value(rawValue: text.lowercased())
        }
    }
}

extension ValueKind where Value == [IPHost] {
    /// At least one.
    static var addresses: ValueKind {
        let list = ValueKind.list(of: "an IP address", .ipAddress) { IPHost(unzoned: $0) }
        return ValueKind(expected: list.expected, form: list.form, isList: true) { reader in
            guard let values = list.read(reader) else { return nil }
            guard values.isEmpty else { return values }
            reader.collector.error(about: reader.name, "\"\(reader.name)\" is an empty list", hint: "remove the key to get its default")
            return nil
        } show: {
            list.show($0)
        }
    }
}
