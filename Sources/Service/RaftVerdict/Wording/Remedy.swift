package import RaftClient

/// The next step for the operator, as words with commands in between.
///
/// It is written as a string literal, in which an ``AdvisedCommand`` stays a value:
///
/// ```swift
/// let remedy: Remedy = "when the work is done, run \(.raftctl("undrain", "db2"))"
/// ```
package struct Remedy: Hashable, Sendable {
    package enum Part: Hashable, Sendable {
        case words(String)
        case command(AdvisedCommand)
        /// The name of a command of `raftctl` that the words talk about, without asking to run it.
        case mention(String)
    }

    package let parts: [Part]

    /// Whether one of the commands moves the service, or lets another machine take it.
    var mayMoveService: Bool {
        parts.contains { part in
            guard case .command(let command) = part else { return false }
            return ["transfer", "rehearse", "undrain"].contains(command.arguments.first)
        }
    }

    /// Returns each command as it is printed, together with those that `|` or `&&` joins to it.
    func commandLines(for view: ClusterView) -> [String] {
        let runs = parts.split { part in
            guard case .words(let words) = part else { return false }
            return !["", " | ", " && "].contains(words)
        }
        return runs.map { Remedy(parts: Array($0)).text(for: view) }.filter { !$0.isEmpty }
    }

    package func text(for view: ClusterView) -> String {
        parts.map { part in
            switch part {
            case .words(let words): words
            case .command(let command): view.text(of: command)
            case .mention(let name): "raftctl \(name)"
            }
        }.joined()
    }
}

extension Remedy: ExpressibleByStringInterpolation {
    package struct StringInterpolation: StringInterpolationProtocol {
        fileprivate var parts: [Part] = []

        package init(literalCapacity: Int, interpolationCount: Int) {}

        package mutating func appendLiteral(_ words: String) { parts.append(.words(words)) }
        package mutating func appendInterpolation(_ words: String) { appendLiteral(words) }
        package mutating func appendInterpolation(_ remedy: Remedy) { parts += remedy.parts }
        package mutating func appendInterpolation(mention name: String) {
            parts.append(.mention(name))
        }

        package mutating func appendInterpolation(_ command: AdvisedCommand) {
            parts.append(.command(command))
        }

        package mutating func appendInterpolation(_ commands: [AdvisedCommand]) {
            appendInterpolation(commands.map { Remedy(parts: [.command($0)]) }.joinedAsCommands)
        }
    }

    package init(stringLiteral words: String) { parts = [.words(words)] }
    package init(stringInterpolation: StringInterpolation) { parts = stringInterpolation.parts }
}

extension [Remedy] {
    /// One command line, in which each command runs only if the one before it has succeeded.
    var joinedAsCommands: Remedy {
        Remedy(parts: [Remedy.Part](map(\.parts).joined(separator: [.words(" && ")])))
    }
}
