import Raft
import RaftGuard
import RaftStore

@testable import RaftServer
// The shared files of the rig cannot name this module.
@_exported @testable import RaftService

typealias RigServer = ServiceServer<Store>
typealias RigInput = ServiceInput
typealias RigActions = ServiceActions

extension Rig {
    /// What the service has done since the start.
    struct Work {
        var wills: [LastWill] = []

        /// All other orders to the guard.
        var orders: [GuardOrder] = []

        /// The runs of the hook.
        var notices: [LeaderChangeEvent] = []

        /// Notes the actions of a turn, and returns the results of its jobs.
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
            // An empty data directory has no record.
            ServiceServer(
                durable.isEmpty ? settings.fixed : settings, command: command, hasHook: hasHook,
                restoring: durable, at: now, using: &generator)
        })
    }

    /// Starts a guard.
    mutating func prepareWork() { if server.runNumber == nil { take(.guardReport(.ready)) } }
}

extension KeyedRig {
    /// The versions of the will for a peer, best first.
    func message(to id: UInt64) -> [[UInt8]] {
        let address = Array("\(Rig.endpoint(id))".utf8)
        let message = rig.wills.last?.messages.first { $0.address == address }
        return message?.versions.map(\.bytes) ?? []
    }
}
