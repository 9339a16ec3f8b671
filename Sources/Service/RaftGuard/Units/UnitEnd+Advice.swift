internal import RaftCommandLine

extension CommandEnd.UnitEnd {
    /// What happened to the service, followed by the command that shows the unit's log.
    var eventWithAdvice: String { "\(event): see journalctl -u \(name.shellQuoted)" }
}
