import Raft
import RaftGuard
import RaftStore

@testable import RaftServer
// The rig's files that are shared with RaftServerTests cannot import this module themselves.
@_exported @testable import RaftService

typealias RigServer = ServiceServer<Store>
typealias RigInput = ServiceInput
typealias RigActions = ServiceActions

extension Rig {
    /// A record of the guard orders and hook runs that the server has produced since the start.
    struct Work {
        /// The last wills that the server has sent to the guard process.
        var wills: [LastWill] = []

        /// All other orders to the guard.
        var orders: [GuardOrder] = []

        /// The leader changes for which the hook was run.
        var notices: [LeaderChangeEvent] = []

        /// Records the actions of a step, and returns the results of its jobs.
        mutating func note(_ actions: ServiceActions) -> [ServiceInput] {
            for order in actions.guardOrders {
                if case .lastWill(let will) = order {
                    wills.append(will)
                } else {
                    orders.append(order)
                }
            }
            for case .run(let notice) in actions.hook { notices.append(notice) }
            return actions.listingJob.map { [$0.run()] } ?? []
        }
    }

    var metrics: PrometheusText { server.metrics(at: now) }
    var wills: [LastWill] { work.wills }
    var orders: [GuardOrder] { work.orders }
    var notices: [LeaderChangeEvent] { work.notices }

    init(
        _ settings: ServerSettings = settings(), command: CommandSettings? = nil,
        hasHook: Bool = false, restoring durable: DurableState = voter
    ) {
        self.init(starting: { now, generator in
            // An empty data directory has no membership record.
            ServiceServer(
                durable.isEmpty ? settings.fixed : settings, command: command, hasHook: hasHook,
                restoring: durable, at: now, using: &generator)
        })
    }

    /// Reports that the guard process is ready, unless the server has already started a run of the
    /// service.
    mutating func prepareWork() { if server.runNumber == nil { take(.guardReport(.ready)) } }
}

extension KeyedRig {
    /// Returns the versions of the last will's message to a peer, best first.
    func lastWillVersions(to id: UInt64) -> [[UInt8]] {
        let address = Array("\(Rig.endpoint(id))".utf8)
        let message = rig.wills.last?.messages.first { $0.address == address }
        return message?.alternatives.map(\.bytes) ?? []
    }
}
