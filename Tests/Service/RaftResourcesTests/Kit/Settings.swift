import RaftCommandLine
import Testing

@testable import RaftResources

/// A unit's properties, by the names that systemd gives them.
typealias Settings = [String: BusValue]

extension BusValue: ExpressibleByStringInterpolation, ExpressibleByIntegerLiteral,
    ExpressibleByArrayLiteral
{
    init(stringLiteral text: String) { self = .text(text) }
    init(integerLiteral number: UInt64) { self = .number(number) }
    init(arrayLiteral values: BusValue...) { self = .list(values) }

    init(settings: Settings) { self = .list(settings.map { .list([.text($0), $1]) }) }
}

/// Returns the settings of `first`, with those of `second` added or replaced.
func + (first: Settings, second: Settings) -> Settings { first.merging(second) { $1 } }

/// Returns a property such as `ExecStart` for one command, whose words are separated by spaces.
func command(_ line: String) -> BusValue {
    let words = line.split(separator: " ").map { BusValue.text(String($0)) }
    return .list([.list([words[0], .list(words)])])
}

func unitName(_ text: String) throws -> UnitName { try #require(UnitName(text)) }

/// Returns the unit `app` of the cluster `web`, which runs as the user `app` and has these settings.
func unit(_ settings: Settings...) throws -> GatedUnit {
    let name = try unitName("app")
    let all = settings.reduce(["LoadState": "loaded", "User": "app"], +)
    return GatedUnit(
        gate: UnitGate(name, cluster: "web"), settings: UnitSettings(name, BusValue(settings: all)))
}

/// Parses the service's flags and command as `raftd` does.
func parse(_ words: [String]) throws -> ParsedArguments {
    let syntax = ProgramSyntax(
        "raftd", "", explanation: "", flags: ServiceOptions.flags,
        trailingArguments: .init("COMMAND ARG...", ""), sections: [], examples: [])
    guard case .run(let arguments) = try syntax.parse(words) else {
        throw UsageError("these arguments start no service")
    }
    return arguments
}

func options(_ commandLine: String) throws -> ServiceOptions {
    try ServiceOptions(parse(commandLine.split(separator: " ").map(String.init)))
}
