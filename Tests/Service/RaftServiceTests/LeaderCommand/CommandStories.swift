import Testing

@testable import RaftService

/// Plays short stories on a fresh `CommandRig` each, and checks the same fact at the end of each.
struct CommandStories {
    private let fact: (CommandRig) -> String

    init(about fact: @escaping (CommandRig) -> String) { self.fact = fact }

    /// Stories about what the last event causes.
    static var effects: CommandStories { CommandStories { $0.effects } }

    /// Stories about the report for clients.
    static var reports: CommandStories { CommandStories { $0.report } }

    func expect(
        _ settings: CommandSettings, _ events: [CommandEvent], _ expected: String,
        sourceLocation: SourceLocation = #_sourceLocation
    ) {
        var rig = CommandRig(settings)
        rig.play(events)
        let actual = fact(rig)
        #expect(actual == expected, sourceLocation: sourceLocation)
    }
}
