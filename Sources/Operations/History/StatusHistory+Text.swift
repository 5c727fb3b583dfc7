import ClusterModel

/// A row for each node and quantity under one axis of time, then what happened.
extension StatusHistoryOutput {
    package var text: String {
        let step = DurationValue(.seconds(stepSeconds))
        let header = "as \(node) recorded it since \(StatusHistoryOutput.short(since)), a point for every \(step)"
        guard !points.isEmpty else { return header + "\nnothing yet" }
        return ([header, charts] + happenings).joined(separator: "\n")
    }

    private struct Row {
        var node: String
        var quantity: String
        var values: [Double?]
        var written: (Double) -> String
    }

    private var rows: [Row] {
        let seconds: (Double) -> String = { "\(DecimalText.oneDigit($0))s" }
        var rows = [
            Row(node: "cluster", quantity: "no writes", values: points.map(\.writeGapSeconds), written: seconds),
            Row(node: "cluster", quantity: "commits/s", values: points.map(\.commitsPerSecond), written: DecimalText.oneDigit),
        ]
        let nodes = (points.last?.nodes ?? []).enumerated()
        for (index, node) in nodes {
            // `Double.init` alone would be the one that takes a bit pattern.
            let lag = points.map { $0.nodes[index].lagBytes.map { Double($0) } }
            rows.append(Row(node: node.name.rawValue, quantity: "lag", values: lag) { SizeValue(bytes: UInt64($0)).description })
        }
        for (index, node) in nodes {
            let sessions = points.map { $0.nodes[index].sessions.map { Double($0) } }
            rows.append(Row(node: node.name.rawValue, quantity: "sessions", values: sessions) { "\(Int($0))" })
        }
        return rows.filter { row in row.values.contains { $0 != nil } }
    }

    private var charts: String {
        let rows = rows
        let figures = rows.map { row in
            let known = row.values.compactMap { $0 }
            return [known.min(), row.values.last ?? nil, known.max()].map { $0.map(row.written) ?? "-" }
        }
        let heads = ["LEAST", "NOW", "MOST"]
        let widths = heads.indices.map { column in (figures.map { $0[column].count } + [heads[column].count]).max() ?? 0 }
        let nodes = (rows.map(\.node.count) + [7]).max() ?? 7
        let quantities = (rows.map(\.quantity.count) + [8]).max() ?? 8
        // Two spaces between columns.
        let width = max(12, (TextTable.fittingColumns ?? 100) - nodes - quantities - widths.reduce(0, +) - 10)
        func line(_ node: String, _ quantity: String, _ chart: String, _ figures: [String]) -> String {
            let ends = zip(figures, widths).map { padded($0, $1, atStart: true) }
            let line = ([padded(node, nodes), padded(quantity, quantities), chart] + ends).joined(separator: "  ")
            return String(line.reversed().drop { $0 == " " }.reversed())
        }
        var lines = [line("NODE", "QUANTITY", axis(width), heads), line("cluster", "primary", primaries(width), ["", "", ""])]
        for (row, ends) in zip(rows, figures) {
            // One scale for a quantity, so that nodes can be compared.
            let top = rows.filter { $0.quantity == row.quantity }.flatMap(\.values).compactMap { $0 }.max() ?? 0
            lines.append(line(row.node, row.quantity, TextChart.line(row.values, width: width, top: top), ends))
        }
        return lines.joined(separator: "\n")
    }

    private func padded(_ text: String, _ width: Int, atStart: Bool = false) -> String {
        let room = String(repeating: " ", count: max(0, width - text.count))
        return atStart ? room + text : text + room
    }

    // MARK: Time

    private var begin: Double { points.first.flatMap { WallTime.seconds(of: $0.at) } ?? 0 }
    private var length: Double { Double(points.count) * Double(stepSeconds) }

    private func column(_ time: Double, _ width: Int) -> Int { Int((time - begin) / length * Double(width)) }

    /// Round times in UTC, each at its column.
    private func axis(_ width: Int) -> String {
        let steps = [60.0, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600]
        let step = steps.first { $0 / length * Double(width) >= 9 } ?? 43_200
        let times = stride(from: (begin / step).rounded(.up) * step, to: begin + length, by: step)
        return TextChart.labels(
            times.map { (column($0, width), WallTime(milliseconds: Int64($0 * 1000)).timeOfDay) }, width: width)
    }

    /// Who was the primary: the first by its name, then a mark for every change, with the new one's name where there is room.
    private func primaries(_ width: Int) -> String {
        let mark = TextChart.isPlain ? "^" : "▲"
        var labels: [(column: Int, text: String)] = []
        if let first = changes.first?.from ?? points.lazy.compactMap(\.primary).first { labels.append((0, first.rawValue)) }
        for change in changes {
            let column = WallTime.seconds(of: change.at).map { self.column($0, width) } ?? 0
            labels.append((min(width - 1, max(0, column)), mark + change.to.rawValue))
        }
        var line = Array(repeating: Character(" "), count: width)
        for (index, label) in labels.enumerated() {
            let end = index + 1 < labels.count ? labels[index + 1].column - 1 : width
            let fits = label.column + label.text.count <= end
            let shown = fits ? label.text : label.text.hasPrefix(mark) ? mark : ""
            for (offset, character) in shown.enumerated() { line[label.column + offset] = character }
        }
        return String(line)
    }

    // MARK: What happened

    /// Limit: lines; `-o json` has them all.
    private static let mostHappenings = 10

    private static func short(_ time: String) -> String { time.prefix(19) + "Z" }

    /// Each gap with the change that ended it, and changes without a gap.
    private var happenings: [String] {
        var rest = changes
        var rows: [(at: String, cells: [String])] = writeGaps.map { gap in
            // The times of changes come from the leader's clock.
            let range = (WallTime.seconds(of: gap.beganAt) ?? 0) - 2...(WallTime.seconds(of: gap.beganAt) ?? 0) + gap.seconds + 2
            let own = rest.firstIndex { WallTime.seconds(of: $0.at).map(range.contains) ?? false }.map { rest.remove(at: $0) }
            let length = "\(DecimalText.oneDigit(gap.seconds))s" + (gap.endedAt == nil ? " so far" : "")
            return (gap.beganAt, [length, gap.cause.rawValue, own.map { "\($0.from) -> \($0.to)" } ?? ""])
        }
        rows += rest.map { ($0.at, ["-", $0.kind, "\($0.from) -> \($0.to)"]) }
        guard !rows.isEmpty else { return [] }
        rows.sort { $0.at < $1.at }
        var table = TextTable("AT", "NO WRITES", "CAUSE", "PRIMARY")
        for row in rows.suffix(StatusHistoryOutput.mostHappenings) { table.add([StatusHistoryOutput.short(row.at)] + row.cells) }
        let hidden = rows.count - StatusHistoryOutput.mostHappenings
        return ["", table.text] + (hidden > 0 ? ["and \(hidden) before: -o json has them all"] : [])
    }
}
