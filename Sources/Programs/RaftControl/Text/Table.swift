/// Text in columns that are as wide as their widest cell, two spaces apart.
///
/// A row with fewer cells than columns ends in a note, which may run across the remaining columns.
struct Table {
    struct Cell: ExpressibleByStringInterpolation {
        let text: String
        let colour: Colour

        init(_ text: String, _ colour: Colour = .plain) {
            self.text = text
            self.colour = colour
        }

        init(stringLiteral text: String) { self.init(text) }
    }

    /// The title of each column, and whether its cells are aligned to the right.
    var columns: [(title: String, isNumber: Bool)]
    var rows: [[Cell]]

    mutating func removeColumn(at index: Int) {
        columns.remove(at: index)
        for row in rows.indices { rows[row].remove(at: index) }
    }

    /// The lines of the table, titles first; no line ends in spaces.
    ///
    /// If the table is wider than `width`, the cells of the column at the edge wrap. The columns that
    /// still do not fit continue in another table below, which repeats the first column.
    func lines(_ paint: Paint, width: Int? = nil) -> [String] {
        let all = [columns.map { Cell($0.title, .faint) }] + rows
        var widths = columns.indices.map { column in
            all.compactMap { $0.width(ofCell: column, of: columns.count) }.max() ?? 0
        }
        func end(of column: Int) -> Int { widths[...column].reduce(0, +) + 2 * column }
        guard let width,
            let edge = columns.indices.dropFirst().first(where: { end(of: $0) > width })
        else { return all.map { line($0, widths, paint) } }
        let room = width - end(of: edge - 1) - 2
        let wrapsEdge = edge == 1 || room >= Self.narrowestWrappedColumn
        let count = wrapsEdge ? edge + 1 : edge
        if wrapsEdge { widths[edge] = room }
        let upper = all.flatMap { row -> [[Cell]] in
            guard wrapsEdge, row.count == columns.count else { return [Array(row.prefix(count))] }
            return row.prefix(count).wrappingLastCell(to: room)
        }
        let top = Table(columns: Array(columns.prefix(count)), rows: [])
        let lines = upper.map { top.line($0, widths, paint) }
        guard count < columns.count else { return lines }
        let rest = Table(
            columns: [columns[0]] + columns.dropFirst(count),
            rows: rows.filter { $0.count > count }.map { [$0[0]] + $0.dropFirst(count) })
        return lines + [""] + rest.lines(paint, width: width)
    }

    private static let narrowestWrappedColumn = 20

    private func line(_ row: [Cell], _ widths: [Int], _ paint: Paint) -> String {
        let lastFilled = row.lastIndex { !$0.text.isEmpty } ?? 0
        return row[...lastFilled].indices.map { column in
            let text = row[column].text
            let painted = paint(text, row[column].colour)
            let isNote = row.count < columns.count && column == row.count - 1
            if isNote { return painted }
            let space = String(repeating: " ", count: max(0, widths[column] - text.count))
            if columns[column].isNumber { return space + painted }
            return column == lastFilled ? painted : painted + space
        }.joined(separator: "  ")
    }
}

extension ArraySlice<Table.Cell> {
    /// The row, and below it a row for each further line of its last cell.
    fileprivate func wrappingLastCell(to width: Int) -> [[Table.Cell]] {
        guard let last else { return [] }
        let blanks = [Table.Cell](repeating: "", count: count - 1)
        return last.text.wrapped(to: width).enumerated().map { index, text in
            (index == 0 ? Array(dropLast()) : blanks) + [Table.Cell(text, last.colour)]
        }
    }
}

extension [Table.Cell] {
    /// The width of a cell; `nil` for a note, and for a cell that does not exist.
    fileprivate func width(ofCell column: Int, of columns: Int) -> Int? {
        let cells = count < columns ? count - 1 : count
        return column < cells ? self[column].text.count : nil
    }
}

/// A colour, and its parameter in the terminal's escape sequence (SGR).
enum Colour: String {
    case plain = "0"
    case faint = "2"
    case good = "1;32"
    case doubtful = "33"
    case bad = "31"
}

/// Adds colours on a terminal that can show them, and nothing elsewhere.
struct Paint {
    let isOn: Bool

    func callAsFunction(_ text: String, _ colour: Colour) -> String {
        guard isOn, !text.isEmpty, colour != .plain else { return text }
        return "\u{1B}[\(colour.rawValue)m\(text)\u{1B}[0m"
    }
}

/// Lines at the bottom of a terminal that are updated in place, while others scroll by above them.
struct Screen {
    private var shown: [String] = []

    var isInUse: Bool { !shown.isEmpty }

    /// The output that redraws `lines` at the bottom and prints `others` permanently above them;
    /// empty if nothing changes.
    ///
    /// A line that is wider than the terminal is cut off. If it were wrapped, the cursor would go
    /// back too few lines the next time.
    mutating func update(_ lines: [String], above others: [String] = []) -> String {
        guard lines != shown || !others.isEmpty else { return "" }
        let back = shown.isEmpty ? "" : "\u{1B}[\(shown.count)A"
        shown = lines
        let above = others.map { $0 + "\n" }.joined()
        let below = lines.map { $0 + "\n" }.joined()
        return "\r\(back)\u{1B}[J\(above)\u{1B}[?7l\(below)\u{1B}[?7h"
    }
}
