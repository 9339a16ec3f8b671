extension Duration {
    /// The duration formatted for people in its one or two largest units, such as `61 ms`, `3.2 s`
    /// or `4 min 5 s`.
    package var inWords: String {
        let total = Swift.max(0, milliseconds)
        let seconds = total / 1_000
        switch seconds {
        case 0: return "\(total) ms"
        case ..<60: return "\(seconds).\(total % 1_000 / 100) s"
        case ..<3_600: return "\(seconds / 60) min \(seconds % 60) s"
        case ..<86_400: return "\(seconds / 3_600) h \(seconds % 3_600 / 60) min"
        case _: return "\(seconds / 86_400) d \(seconds % 86_400 / 3_600) h"
        }
    }
}
