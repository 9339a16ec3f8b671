/// A batch of calls to systemd, and the replies that have arrived so far, in the same order.
struct BusExchange {
    let calls: [BusCall]
    var replies: [BusMessage] = []

    var isComplete: Bool { replies.count >= calls.count }

    /// Returns the value that a call has returned, which is empty if it failed or was not made.
    func value(of call: BusCall) -> BusValue {
        zip(calls, replies).first { $0 == call && $1.kind == .reply }?.1.body[0] ?? .list([])
    }

    /// Returns a function that looks up the properties of a unit by their names.
    func properties(of unit: UnitName) -> (String) -> BusValue {
        { value(of: .getProperty($0, of: unit)) }
    }

    /// Returns the message of the first error with which systemd has answered a method.
    func error(of method: String) -> String? {
        zip(calls, replies).first { $0.member == method && $1.kind == .error }?.1.body[0].text
    }
}
