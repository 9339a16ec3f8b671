internal import Raft

// The encoding of transactions in the Raft log, and of their outcomes.
extension StoreTransaction {
    /// The transaction, encoded as a command for the Raft log.
    package var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.add(idempotencyToken == nil ? 0 : 1)
        if let idempotencyToken {
            writer.add(idempotencyToken.number)
            writer.add(idempotencyToken.since.number)
        }
        writer.add(term?.number ?? .max)
        writer.add(UInt64(conditions.count))
        for condition in conditions {
            writer.add(byteString: condition.key.bytes)
            if case .revision(let revision) = condition.expected {
                writer.add(0)
                writer.add(revision.number)
            } else {
                writer.add(1)
                writer.add(0)
            }
        }
        for change in changes {
            writer.add(byteString: change.key.bytes)
            switch change {
            case .put(_, let value):
                writer.add(1)
                writer.add(byteString: value)
            case .delete: writer.add(0)
            }
        }
        return writer.bytes
    }

    /// Decodes a command from the Raft log, or returns `nil` if it is not a valid transaction or
    /// exceeds a limit.
    package init?(_ command: [UInt8]) {
        guard let transaction = ByteReader.decodeValue(command, Self.read),
            transaction.problem == nil
        else { return nil }
        self = transaction
    }

    private static func read(_ reader: inout ByteReader) throws -> StoreTransaction {
        let token: IdempotencyToken? =
            switch try reader.readNumber() {
            case 0: nil
            case 1: try IdempotencyToken(number: reader.readNumber(), since: reader.readIndex())
            case _: throw MalformedDataError()
            }
        let term = try reader.readNumber()
        var conditions: [StoreCondition] = []
        for _ in try 0..<reader.readNumber() { conditions.append(try readCondition(&reader)) }
        return StoreTransaction(
            idempotencyToken: token, term: term == .max ? nil : Term(term), conditions: conditions,
            changes: try reader.readRemaining(readChange))
    }

    private static func readCondition(_ reader: inout ByteReader) throws -> StoreCondition {
        switch try (reader.readKey(), reader.readNumber(), reader.readIndex()) {
        case (let key, 0, let revision): StoreCondition(key, .revision(revision))
        case (let key, 1, _): StoreCondition(key, .present)
        case _: throw MalformedDataError()
        }
    }

    private static func readChange(_ reader: inout ByteReader) throws -> StoreChange {
        switch try (reader.readKey(), reader.readNumber()) {
        case (let key, 0): .delete(key)
        case (let key, 1): .put(key, value: try reader.readByteString())
        case _: throw MalformedDataError()
        }
    }
}

extension StoreOutcome {
    /// The outcome, encoded as the state machine's response to a command.
    package var encoded: [UInt8] {
        var writer = ByteWriter()
        switch self {
        case .done(let revision):
            writer.add(0)
            writer.add(revision.number)
        case .conflict(let key, let revision):
            writer.add(1)
            writer.add(revision.number)
            writer.add(byteString: key.bytes)
        case .fenced(let term):
            writer.add(2)
            writer.add(term.number)
        case .full: writer.add(3)
        case .forgotten: writer.add(4)
        }
        return writer.bytes
    }

    /// Decodes the state machine's response to a command, or returns `nil` if the response is
    /// malformed.
    package init?(_ response: [UInt8]) {
        guard let outcome = ByteReader.decodeValue(response, Self.read) else { return nil }
        self = outcome
    }

    private static func read(_ reader: inout ByteReader) throws -> StoreOutcome {
        let outcome: StoreOutcome
        switch try reader.readNumber() {
        case 0: outcome = .done(try reader.readIndex())
        case 1:
            let revision = try reader.readIndex()
            outcome = .conflict(try reader.readKey(), revision)
        case 2: outcome = .fenced(Term(try reader.readNumber()))
        case 3: outcome = .full
        case 4: outcome = .forgotten
        case _: throw MalformedDataError()
        }
        guard reader.isAtEnd else { throw MalformedDataError() }
        return outcome
    }
}
