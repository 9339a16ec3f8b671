package import RaftPOSIX
internal import Raft
internal import RaftGuard
internal import RaftResources

/// The main loop of the guard, a separate process that runs the user's service and stops it before
/// the leader's lease ends.
///
/// `raftd` starts the guard from its own executable. The guard keeps working if `raftd` hangs, and
/// outlives a dead `raftd` by at most a second. A `Guard` value (in RaftGuard) makes all decisions,
/// and this class makes the system calls for them.
///
/// The guard inherits three or four descriptors:
///
/// - The channel that carries orders from `raftd` and reports back to it.
/// - A copy of the peer's socket, for sending the last will: the datagrams that tell the other
///   peers that `raftd` has died.
/// - A copy of the lock on the data directory, so that a new `raftd` cannot start while the old
///   service is still running.
/// - A pidfd that signals the death of `raftd`, if the kernel supports pidfds. Without it, the
///   guard assumes that `raftd` has died when the channel closes.
///
/// This is a class because a noncopyable struct would double the module's compile time.
package final class GuardProcess {
    private var logic: Guard
    private var tasks: GuardTasks
    private let resources: LeaderResources
    private let channel: FileDescriptor
    private var socket: UDPSocket?
    private let localAddress: SocketAddress
    private let daemon: ProcessExitMonitor?
    private let lock: FileDescriptor?
    private let signals: SignalPipe
    private let timer: SuspendAwareTimer
    private var orderDecoder = GuardMessageReader<GuardOrder>()
    private var hasChannelEnded = false
    private var hasDaemonDied = false
    /// Whether the guard has killed its children since it last checked which of them have exited.
    private var needsReapAfterKill = false

    /// The numbers of the file descriptors that the guard inherits from `raftd`.
    enum InheritedDescriptor: CInt {
        case channel = 3
        case socket, lock, daemon
    }

    /// The process name that `ps` shows for the guard.
    package static let name = "raftd-guard"

    /// Runs this process as a guard if the arguments ask for that.
    ///
    /// The guard runs until `raftd` is gone and the service has ended.
    ///
    /// - Returns: The guard's exit status, or `nil` if the arguments are not a guard's command
    ///   line.
    package static func run(_ arguments: [String]) -> ExitStatus? {
        guard let options = GuardOptions(arguments) else { return nil }
        do {
            guard let channel = FileDescriptor(inherited: InheritedDescriptor.channel.rawValue),
                let socket = FileDescriptor(inherited: InheritedDescriptor.socket.rawValue)
            else { return .usage }
            ThisProcess.setName(Self.name)
            let environment = Environment.inherited
            let resources = try LeaderResources(
                options, cluster: environment["RAFT_CLUSTER"] ?? "",
                id: environment["RAFT_ID"] ?? "", isGuard: true)
            let process = try GuardProcess(
                options, resources, channel: channel, socket: socket,
                lock: FileDescriptor(inherited: InheritedDescriptor.lock.rawValue),
                daemon: ProcessExitMonitor(inherited: InheritedDescriptor.daemon.rawValue))
            // The guard would mistake a cleanup for a part of the service, and kill it.
            for watch in resources.containers { try watch.startThread(cleaningUpIn: nil) }
            try process.runLoop(cleaningUpAfter: options.pendingCleanupTerm)
            if process.hasDaemonDied, let path = environment["RAFT_SOCKET"] {
                SocketDirectory(existing: path).remove()
            }
            return .done
        } catch {
            return .systemCallFailed
        }
    }

    init(
        _ options: GuardOptions, _ resources: LeaderResources = LeaderResources(),
        channel: consuming FileDescriptor,
        socket: consuming FileDescriptor, lock: consuming FileDescriptor? = nil,
        daemon: ProcessExitMonitor? = nil
    ) throws(SystemError) {
        SignalPipe.ignoreBrokenPipes()
        // The guard ignores termination signals. `raftd` receives them too, and then sends an
        // order.
        let signals = try SignalPipe(
            [.childChanged, .terminate, .interrupt, .hangUp], untilExit: true)
        let timer = try SuspendAwareTimer()
        let tasks = try GuardTasks(options)
        let adopted = try UDPSocket(adopting: socket)
        logic = Guard(options.plan)
        localAddress = adopted.localAddress
        self.lock = lock
        self.daemon = daemon
        self.tasks = tasks
        self.resources = resources
        self.channel = channel
        self.socket = consume adopted
        self.signals = signals
        self.timer = timer
    }

    /// Runs the guard's event loop until `raftd` is gone and the service has ended.
    ///
    /// If a previous guard failed before it could run the cleanup, `term` is the term in which it
    /// ran the service. This guard then runs that cleanup first.
    func runLoop(cleaningUpAfter term: Term?) throws(SystemError) {
        do throws(SystemError) {
            var isDone = handleInput(.guardStarted(cleaningUpAfter: term))
            while !isDone { isDone = try waitAndHandleEvents() }
        } catch {
            killServiceAfterError()
            throw error
        }
    }

    /// Kills the service and releases its floating addresses after an error, because the service
    /// must not keep running without a guard.
    private func killServiceAfterError() {
        _ = resources.units?.perform(.kill)
        // The removal comes last, because it can block.
        defer { resources.addresses?.release() }
        let deadline = Instant.now + GuardPlan.longestLifeAfterDaemon
        while Instant.now < deadline {
            _ = tasks.killAll()
            while let input = try? tasks.nextExitEvent() { if input == .descendantsGone { return } }
            Poll.sleep(for: .milliseconds(1))
        }
    }

    private func waitAndHandleEvents() throws(SystemError) -> Bool {
        tasks.continueTerminating(until: logic.deadline)
        timer.set(to: logic.deadline)
        let isRenewing = resources.addresses?.isRenewing == true
        _ = try Poll.wait(for: descriptors, until: isRenewing ? .zero : nil)
        while signals.next() != nil {}
        return try handlePendingEvents()
    }

    /// The descriptors that the guard waits on.
    ///
    /// A closed channel or a dead `raftd` is left out, because its descriptor would always be
    /// ready.
    private var descriptors: [CInt] {
        var descriptors = [timer.descriptor, signals.descriptor]
        if !hasChannelEnded { descriptors.append(channel.rawValue) }
        if !hasDaemonDied, let daemon { descriptors.append(daemon.descriptor) }
        if let output = tasks.checkOutput?.descriptor { descriptors.append(output) }
        if let systemd = resources.units?.descriptor { descriptors.append(systemd) }
        if let network = resources.addresses?.descriptor { descriptors.append(network) }
        return descriptors
    }

    /// Handles all pending events, and returns whether the guard should exit.
    private func handlePendingEvents() throws(SystemError) -> Bool {
        // Check this before reading the channel. If `raftd` is dead by now, all of its orders are
        // already in the channel, so they are handled before its death.
        let isDaemonDead = daemon?.hasEnded()
        var inputs = try readOrders().map { GuardInput.order($0) }
        if !hasDaemonDied, isDaemonDead ?? hasChannelEnded {
            hasDaemonDied = true
            inputs.append(.daemonDied)
        }
        for input in inputs where handleInput(input) { return true }
        for event in resources.units?.receiveEvents() ?? [] where handleInput(.unit(event)) {
            return true
        }
        tasks.checkOutput?.readNewOutput()
        // The stop signal may have ended thousands of workers. Reaping them must not delay the kill
        // of those that it has not reached.
        if tasks.isStopSignalPending, handleInput(.clockAdvanced) { return true }
        if try handleExitedChildren() || handleInput(.clockAdvanced) { return true }
        if let input = attendToAddresses(), handleInput(input) { return true }
        if let report = resources.addresses?.takeExpiryReport() { sendReport(report) }
        // If there was no child to kill, no SIGCHLD will arrive to show that all children are gone.
        return needsReapAfterKill ? try handleExitedChildren() : false
    }

    /// Continues a paused renewal of the floating addresses, or finds out whether they need one.
    private func attendToAddresses() -> GuardInput? {
        guard let addresses = resources.addresses else { return nil }
        if addresses.isRenewing { return addresses.addOrRenew() }
        return addresses.needsRenewal() ? .addressNeedsRenewal : nil
    }

    /// Handles the child processes that have exited, and returns whether the guard should exit.
    private func handleExitedChildren() throws(SystemError) -> Bool {
        needsReapAfterKill = false
        while let input = try tasks.nextExitEvent() {
            if handleInput(input) { return true }
            if input == .descendantsGone { break }
        }
        return false
    }

    private func readOrders() throws(SystemError) -> [GuardOrder] {
        var orders: [GuardOrder] = []
        while !hasChannelEnded {
            switch try channel.read(maximumBytes: 4_096) {
            case .bytes(let bytes): orders += orderDecoder.decode(bytes)
            case .wouldBlock: return orders
            case .ended: hasChannelEnded = true
            }
        }
        return orders
    }

    /// Passes an input to the guard's decision logic, performs its actions, and returns whether the
    /// guard should exit.
    ///
    /// The results of the actions go back to the decision logic before any other input does.
    private func handleInput(_ input: GuardInput) -> Bool {
        var unhandled = [input]
        while !unhandled.isEmpty {
            for action in logic.handle(unhandled.removeFirst(), at: .now) {
                if action == .exit { return true }
                unhandled += perform(action)
            }
        }
        return false
    }

    private func perform(_ action: GuardAction) -> [GuardInput] {
        switch action {
        case .spawn(let task, let term): return [tasks.spawn(task, in: term)]
        case .spawnStandby(let run): return [tasks.spawnStandby(run: run)]
        case .terminateMain: tasks.terminateMainProcess()
        case .terminateAll: tasks.terminateAll(until: logic.deadline)
        case .killAll:
            needsReapAfterKill = true
            return tasks.killAll()
        case .kill(let task): tasks.kill(task)
        case .findSuspendedProcess:
            return [.suspensionChecked(suspendedProcess: tasks.suspendedProcess)]
        case .holdAddress: return resources.addresses?.addOrRenew().map { [$0] } ?? []
        case .announceAddress: resources.addresses?.announce()
        case .releaseAddress: resources.addresses?.release()
        case .unit(let action):
            if case .openGate = action {
                for watch in resources.containers { watch.wakeThread() }
            }
            return resources.units?.perform(action).map(GuardInput.unit) ?? []
        case .report(let report):
            if case .ended = report { killRemainingContainers() }
            sendReport(tasks.addingDiagnostics(to: report, units: resources.units))
        case .send(let bytes, let address): sendDatagram(bytes, to: address)
        case .closeSocket: socket = nil
        case .exit: break
        }
        return []
    }

    /// Keeps a hand-over from releasing the lease unless the containers of the run have ended.
    private func killRemainingContainers() {
        let areGone = resources.containers.map { $0.killRemainingContainers() }
        if areGone.contains(false) { sendReport(.workMayRemain) }
    }

    /// Sends a report to `raftd`.
    ///
    /// If the channel is full, the report is dropped, and `raftd` acts when its own deadline
    /// passes.
    private func sendReport(_ report: GuardReport) { _ = try? channel.write(report.bytes[...]) }

    private func sendDatagram(_ bytes: [UInt8], to address: [UInt8]) {
        guard let address = SocketAddress(text: String(decoding: address, as: UTF8.self)) else {
            return
        }
        let mayReach = address.isLoopback || !localAddress.isLoopback
        let outcome = mayReach ? socket?.send(bytes, to: address) : nil
        guard outcome != .sent else { return }
        // `raftd` may have moved to another local address since it started. That address is free
        // now, so send from there.
        guard let origin = address.localSourceAddress?.withPort(localAddress.port) else { return }
        _ = try? UDPSocket(boundTo: origin).send(bytes, to: address)
    }
}
