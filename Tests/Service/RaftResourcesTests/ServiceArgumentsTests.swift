import RaftCommandLine
import Testing

@testable import RaftResources

struct ServiceArgumentsTests {
    private func parse(_ words: [String]) throws -> ParsedArguments {
        let syntax = ProgramSyntax(
            "raftd", "", explanation: "", flags: ServiceOptions.flags,
            trailingArguments: .init("COMMAND ARG...", ""), sections: [], examples: [])
        guard case .run(let arguments) = try syntax.parse(words) else {
            throw UsageError("these arguments start no service")
        }
        return arguments
    }

    @Test("a service may have 1,024 units, and more units or addresses are refused")
    func limit() throws {
        let units = (1...1_024).map { "--unit=app\($0)" }
        #expect(try ServiceOptions(parse(units)).units.count == 1_024)
        for flag in ["--unit", "--floating-ip"] {
            let arguments = try parse((1...1_025).flatMap { [flag, "fd00::\($0)"] })
            let error = #expect(throws: UsageError.self) { try ServiceOptions(arguments) }
            #expect(error?.description == "\(flag) is given 1025 times, but the limit is 1024")
        }
    }
}
