internal import RaftCommandLine

/// A text table whose columns are as wide as their widest cell, and two spaces apart.
///
/// If a row has fewer cells than the table has columns, its last cell is a note that may run across
/// the remaining columns.
package struct Table {
    /// The text and the colour of one cell in a table.
    package struct Cell: ExpressibleByStringInterpolation {
        package let text: String
        package let colour: Colour

        package init(_ text: String, _ colour: Colour = .plain) {
            self.text = text
            self.colour = colour
        }

        package init(stringLiteral text: String) { self.init(text) }
    }

    /// The title of each column, and whether it holds numbers, which are aligned to the right.
    package var columns: [(title: String, isNumber: Bool)]
    package var rows: [[Cell]]

    /// The command lines that the cells may have, which are not wrapped.
    package var commands: [String]

    package init(
        columns: [(title: String, isNumber: Bool)], rows: [[Cell]], commands: [String] = []
    ) {
        self.columns = columns
        self.rows = rows
        self.commands = commands
    }

    /// Removes the columns with these titles, but keeps any note that runs across them.
    package mutating func removeColumns(_ titles: [String]) {
        for index in columns.indices.reversed() where titles.contains(columns[index].title) {
            for row in rows.indices where rows[row].count == columns.count {
                rows[row].remove(at: index)
            }
            columns.remove(at: index)
        }
    }

    /// Removes one group of columns after the other, until `width` no longer splits the table.
    package mutating func removeColumns(_ groups: [[String]], toFit width: Int?) {
        for titles in groups where layout(for: width).count < columns.count {
            removeColumns(titles)
        }
    }

    /// Returns the widths of the leading columns that fit, of which the last may have to wrap.
    private func layout(for width: Int?) -> [Int] {
        let widths = naturalWidths
        func rightEdge(of column: Int) -> Int { widths[...column].reduce(0, +) + 2 * column }
        guard let width,
            let edge = columns.indices.dropFirst().first(where: { rightEdge(of: $0) > width })
        else { return widths }
        let room = width - rightEdge(of: edge - 1) - 2
        let wrapsEdge = edge == 1 || room >= Self.narrowestWrappedColumn
        return widths[..<edge] + (wrapsEdge ? [room] : [])
    }

    private var naturalWidths: [Int] {
        columns.indices.map { column in
            rows.compactMap { $0.cellWidth(inColumn: column, columnCount: columns.count) }
                .reduce(columns[column].title.count, max)
        }
    }

    /// Renders the table as lines without trailing spaces, beginning with the column titles.
    ///
    /// If the table is wider than `width`, the first column that does not fit has its text wrapped.
    /// The columns to its right move to a second table below, which repeats the leftmost column.
    package func lines(_ paint: TextPainter, width: Int? = nil) -> [String] {
        let all = [columns.map { Cell($0.title, .faint) }] + rows
        let widths = layout(for: width)
        guard widths != naturalWidths else { return all.map { renderRow($0, widths, paint) } }
        let count = widths.count
        let room = widths[count - 1]
        let wrapsEdge = room < naturalWidths[count - 1]
        let upper = all.flatMap { row -> [[Cell]] in
            guard wrapsEdge, row.count == columns.count else { return [Array(row.prefix(count))] }
            return row.prefix(count).wrappingLastCell(to: room, keepingWhole: commands)
        }
        let top = Table(columns: Array(columns.prefix(count)), rows: [])
        let lines = upper.map { top.renderRow($0, widths, paint) }
        guard count < columns.count else { return lines }
        let rest = Table(
            columns: [columns[0]] + columns.dropFirst(count),
            rows: rows.filter { $0.count > count }.map { [$0[0]] + $0.dropFirst(count) },
            commands: commands)
        return lines + [""] + rest.lines(paint, width: width)
    }

    /// The minimum width to which a column is wrapped when it crosses the terminal's right edge.
    ///
    /// With less room, the whole column moves to a second table below.
    private static let narrowestWrappedColumn = 20

    /// Renders one row, padding each cell to the width of its column.
    private func renderRow(_ row: [Cell], _ widths: [Int], _ paint: TextPainter) -> String {
        let lastFilled = row.lastIndex { !$0.text.isEmpty } ?? 0
        return row[...lastFilled].indices.map { column in
            let painted = paint(row[column].text, row[column].colour)
            let isNote = row.count < columns.count && column == row.count - 1
            if isNote { return painted }
            if columns[column].isNumber { return painted.padded(to: widths[column]) }
            return column == lastFilled ? painted : painted.padded(to: -widths[column])
        }.joined(separator: "  ")
    }
}

extension ArraySlice<Table.Cell> {
    /// Wraps the last cell of this row to the given width, and returns one row for each resulting
    /// line.
    ///
    /// The other cells appear only in the first of these rows.
    fileprivate func wrappingLastCell(to width: Int, keepingWhole commands: [String])
        -> [[Table.Cell]]
    {
        guard let last else { return [] }
        let blanks = [Table.Cell](repeating: "", count: count - 1)
        let lines = last.text.wrapped(to: width, keepingWhole: commands)
        return lines.enumerated().map { index, text in
            (index == 0 ? Array(dropLast()) : blanks) + [Table.Cell(text, last.colour)]
        }
    }
}

extension [Table.Cell] {
    /// Returns the width that this row needs in the given column.
    ///
    /// It is `nil` if the row has no such cell, or if the cell is a note that may run across
    /// several columns.
    fileprivate func cellWidth(inColumn column: Int, columnCount: Int) -> Int? {
        let cells = count < columnCount ? count - 1 : count
        return column < cells ? self[column].text.count : nil
    }
}
