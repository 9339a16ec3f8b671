/// An area at the bottom of a terminal that is redrawn in place, while other lines scroll past
/// above it.
struct TerminalStatusArea {
    /// The lines that the area currently shows.
    private var shown: [String] = []

    /// Whether the area currently shows any lines.
    var isInUse: Bool { !shown.isEmpty }

    /// Returns the text and escape sequences that redraw the status area so that it shows `lines`.
    ///
    /// The lines in `others` are printed above the area as ordinary output. The result is empty if
    /// nothing would change.
    ///
    /// Long lines in the area are cut off instead of wrapped. A wrapped line would take an extra
    /// row, and the next redraw would not move the cursor up far enough.
    mutating func redrawSequence(showing lines: [String], printingAbove others: [String] = [])
        -> String
    {
        guard lines != shown || !others.isEmpty else { return "" }
        let back = shown.isEmpty ? "" : "\u{1B}[\(shown.count)A"
        shown = lines
        let above = others.map { $0 + "\n" }.joined()
        let below = lines.map { $0 + "\n" }.joined()
        return "\r\(back)\u{1B}[J\(above)\u{1B}[?7l\(below)\u{1B}[?7h"
    }
}
