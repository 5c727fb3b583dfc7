import ClusterModel
import Operations

/// Prints the result of a command in the format asked for, and says with which status it ends.
struct ResultPrinter: Sendable {
    var output: OutputSettings
    var fields: [ValuePath] = []
    var filters: [RowFilter] = []
    /// A snapshot of `--watch`, of which more follow.
    var isSnapshot = false
    var terminal: Terminal

    var format: OutputFormat { output.format }

    /// Prints `envelope` once; the exit status of the command.
    ///
    /// - Parameter read: Its data with their text forms.
    func show(_ envelope: OperationEnvelope, as read: (JSONValue) throws(BastionError) -> OperationResult) -> Int32 {
        var envelope = envelope
        for filter in filters where envelope.error == nil { envelope.data = filter.applied(to: envelope.data ?? .null) }
        var status = envelope.exitStatus
        var rendered: OperationResult?
        if envelope.error == nil {
            let data = envelope.data ?? .null
            let result = TextTable.$fittingColumns.withValue(output.columns) {
                TextChart.$isPlain.withValue(output.drawsPlainly) { Result { () throws(BastionError) in try read(data) } }
            }
            do throws(BastionError) {
                rendered = try result.get()
                status = rendered?.exitStatus ?? 0
            } catch {
                return show(failure: error, of: envelope)
            }
        }
        switch format {
        case .json: terminal.say(selected(envelope).json)
        case .jsonl:
            terminal.say(isSnapshot ? JSONLine.record(selected(envelope)) : JSONLine.result(selected(envelope)))
        case .yaml: terminal.say((isSnapshot ? "---\n" : "") + YAMLText.text(selected(envelope).value))
        case .table, .wide, .name: showText(envelope, rendered, status: status)
        }
        return status
    }

    private func showText(_ envelope: OperationEnvelope, _ result: OperationResult?, status: Int32) {
        if !output.isQuiet {
            for warning in envelope.warnings {
                terminal.note(ErrorText.warning(warning, usesColor: output.usesErrorColor))
            }
        }
        if let error = envelope.error {
            note(error, status: status, of: envelope)
        } else if !fields.isEmpty {
            showFields(of: envelope.data ?? .null)
        } else if let result {
            let text =
                format == .name
                ? result.names.joined(separator: "\n")
                : painted(VisibleText.lines(format == .wide ? result.wideText : result.text))
            if !text.isEmpty { terminal.say(text) }
        }
    }

    private func painted(_ text: String) -> String {
        let shown = isSnapshot ? fittedToScreen(text) : text
        return output.usesColor ? StateColor.painted(shown) : shown
    }

    /// `--watch` paints one screen: what is below it would push the top out.
    private func fittedToScreen(_ text: String) -> String {
        guard terminal.isOutputTerminal, let rows = terminal.size()?.rows else { return text }
        return text.split(separator: "\n", omittingEmptySubsequences: false).prefix(max(1, rows - 1))
            .joined(separator: "\n")
    }

    private func note(_ error: BastionError, status: Int32, of envelope: OperationEnvelope) {
        terminal.note(
            ErrorText.lines(
                error, exitStatus: status, requestID: envelope.requestID, usesColor: output.usesErrorColor))
    }

    /// One path prints its bare values; several print a line `PATH  VALUE` each.
    private func showFields(of data: JSONValue) {
        let width = fields.map(\.text.count).max() ?? 0
        for field in fields {
            for value in field.values(in: data) {
                let text = ValuePath.plainText(value)
                guard fields.count > 1 else {
                    terminal.say(text)
                    continue
                }
                let padding = String(repeating: " ", count: width - field.text.count + 2)
                terminal.say(field.text + padding + text)
            }
        }
    }

    private func selected(_ envelope: OperationEnvelope) -> OperationEnvelope {
        guard !fields.isEmpty, envelope.error == nil else { return envelope }
        var copy = envelope
        copy.data = ValuePath.pruned(envelope.data ?? .null, to: fields)
        return copy
    }

    /// The daemon answered something this release cannot read.
    private func show(failure: BastionError, of envelope: OperationEnvelope) -> Int32 {
        let error = BastionError(
            .internal, "cannot read the daemon's answer", detail: failure.description,
            hint: "compare the versions with `pgbastion version --cluster`; `-o json` prints the raw response")
        switch format {
        case .json: terminal.say(envelope.json)
        case .jsonl: terminal.say(JSONLine.result(envelope))
        case .yaml: terminal.say(YAMLText.text(envelope.value))
        case .table, .wide, .name: note(error, status: error.code.exitStatus, of: envelope)
        }
        guard format.isText else { return 0 }
        return error.code.exitStatus
    }
}
