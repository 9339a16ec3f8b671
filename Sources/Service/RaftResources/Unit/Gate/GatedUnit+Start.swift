// Finds what would keep systemd from even trying the unit's own commands.
extension GatedUnit {
    /// A short reason why systemd or the gate would refuse to start the unit on the leader, or
    /// `nil` if no reason is known.
    ///
    /// This covers only the unit itself. See ``RequiredUnit`` for the units that it requires.
    var reasonStartIsRefused: String? {
        if let problem = Self.description(ofLoadState: settings["LoadState"].text) {
            return "\(gate.unit) \(problem)"
        }
        return settingThatShutsGate.map { "\($0) keeps its gate shut" }
    }

    static func description(ofLoadState state: String) -> String? {
        switch state {
        case "masked": "is masked"
        case "not-found": "is not installed"
        case "bad-setting", "error": "has an error in its unit file"
        default: nil
        }
    }
}
