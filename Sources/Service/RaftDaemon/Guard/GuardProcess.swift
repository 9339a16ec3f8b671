package import RaftPOSIX
internal import Raft
internal import RaftGuard
internal import RaftResources

/// The guard's process: it performs what a `Guard` (of RaftGuard) decides.
///
/// `raftd` starts it from its own executable, and it outlives `raftd` by at most a second. It
/// inherits three or four descriptors:
///
/// - the channel to `raftd`;
/// - a copy of the peer's socket, to send the will;
/// - a copy of the data directory's lock, so that no new `raftd` starts beside the old command;
/// - a descriptor that tells when `raftd` has died, if the kernel has such descriptors.
///
/// Without the last one, the end of the channel counts as the death of `raftd`.
///
/// This is a class because, as a noncopyable struct, it doubles the time to compile its module.
package final class GuardProcess {
    private var subject: Guard
    private var tasks: GuardTasks
    private let resources: HeldResources
    private let channel: FileDescriptor
    private var socket: UDPSocket?
    private let own: SocketAddress
    private let daemon: ProcessWatch?
    private let lock: FileDescriptor?
    private let signals: SignalPipe
    private let timer: WakeTimer
    private var lines = GuardLines<GuardOrder>()
    private var hasChannelEnded = false
    private var hasDaemonDied = false
    /// Whether the guard has killed since it last looked for its children.
    private var hasKilled = false

    /// The numbers of the inherited descriptors.
    enum Place: CInt {
        case channel = 3
        case socket, lock, daemon
    }

    /// The name that `ps` shows.
    package static let name = "raftd-guard"

    /// Runs as a guard, if these are a guard's arguments, until the daemon is gone and the command
    /// has ended.
    ///
    /// - Returns: The status to exit with; `nil` if these are not a guard's arguments.
    package static func run(_ arguments: [String]) -> ExitStatus? {
        guard let options = GuardOptions(arguments) else { return nil }
        do {
            guard let channel = FileDescriptor(inherited: Place.channel.rawValue),
                let socket = FileDescriptor(inherited: Place.socket.rawValue)
            else { return .usage }
            ThisProcess.setName(Self.name)
            let environment = Environment.inherited
            let resources = try HeldResources(
                options, cluster: environment["RAFT_CLUSTER"] ?? "",
                id: environment["RAFT_ID"] ?? "", isGuard: true)
            let process = try GuardProcess(
                options, resources, channel: channel, socket: socket,
                lock: FileDescriptor(inherited: Place.lock.rawValue),
                daemon: ProcessWatch(inherited: Place.daemon.rawValue))
            try process.guardDaemon(cleaningUpAfter: options.lostTerm)
            if process.hasDaemonDied, let path = environment["RAFT_SOCKET"] {
                SocketDirectory(existing: path).remove()
            }
            return .done
        } catch {
            return .systemCallFailed
        }
    }

    init(
        _ options: GuardOptions, _ resources: HeldResources = HeldResources(),
        channel: consuming FileDescriptor,
        socket: consuming FileDescriptor, lock: consuming FileDescriptor? = nil,
        daemon: ProcessWatch? = nil
    ) throws(SystemError) {
        SignalPipe.ignoreBrokenPipes()
        // The guard ignores requests to end: the daemon gets them too, and then gives an order.
        let signals = try SignalPipe([.childChanged, .terminate, .interrupt, .hangUp])
        let timer = try WakeTimer()
        let tasks = try GuardTasks(options)
        let adopted = try UDPSocket(adopting: socket)
        subject = Guard(options.plan)
        own = adopted.localAddress
        self.lock = lock
        self.daemon = daemon
        self.tasks = tasks
        self.resources = resources
        self.channel = channel
        self.socket = consume adopted
        self.signals = signals
        self.timer = timer
    }

    /// Runs until the daemon is gone and the command has ended.
    func guardDaemon(cleaningUpAfter term: Term?) throws(SystemError) {
        do throws(SystemError) {
            var isDone = perform(.begun(cleaningUpAfter: term))
            while !isDone { isDone = try waitAndStep() }
        } catch {
            endTasks()
            throw error
        }
    }

    /// Kills the command after an error: it must not go on without a guard.
    private func endTasks() {
        _ = resources.units?.perform(.kill)
        resources.addresses?.release()
        let limit = Instant.now + GuardPlan.longestAfterDeath
        while Instant.now < limit {
            _ = tasks.killAll()
            while let input = try? tasks.next() { if input == .descendantsGone { return } }
            Poll.pause(for: .milliseconds(1))
        }
    }

    private func waitAndStep() throws(SystemError) -> Bool {
        timer.set(to: subject.deadline)
        _ = try Poll.wait(for: descriptors, until: nil)
        while signals.next() != nil {}
        return try step()
    }

    /// Leaves out ended streams and dead processes, which would be ready forever.
    private var descriptors: [CInt] {
        var descriptors = [timer.descriptor, signals.descriptor]
        if !hasChannelEnded { descriptors.append(channel.rawValue) }
        if !hasDaemonDied, let daemon { descriptors.append(daemon.descriptor) }
        if let output = tasks.checkOutput?.descriptor { descriptors.append(output) }
        if let systemd = resources.units?.descriptor { descriptors.append(systemd) }
        if let network = resources.addresses?.descriptor { descriptors.append(network) }
        return descriptors
    }

    /// Handles everything that has happened; returns whether the guard's work is done.
    private func step() throws(SystemError) -> Bool {
        // Look at this before reading: all that the daemon wrote before it died is in the channel
        // by then.
        let isDaemonDead = daemon?.hasEnded()
        var inputs = try readOrders().map { GuardInput.order($0) }
        if !hasDaemonDied, isDaemonDead ?? hasChannelEnded {
            hasDaemonDied = true
            inputs.append(.daemonDied)
        }
        for input in inputs where perform(input) { return true }
        for event in resources.units?.receive() ?? [] where perform(.unit(event)) { return true }
        tasks.checkOutput?.read()
        if try reap() || perform(.clockAdvanced) { return true }
        if resources.addresses?.isDisturbed() == true, perform(.addressDisturbed) { return true }
        // If there was no child to kill, no signal says that all are gone.
        return hasKilled ? try reap() : false
    }

    /// Handles the changes of the children; returns whether the guard's work is done.
    private func reap() throws(SystemError) -> Bool {
        hasKilled = false
        while let input = try tasks.next() {
            if perform(input) { return true }
            if input == .descendantsGone { break }
        }
        return false
    }

    private func readOrders() throws(SystemError) -> [GuardOrder] {
        var orders: [GuardOrder] = []
        while !hasChannelEnded {
            switch try channel.read(maximumBytes: 4_096) {
            case .bytes(let bytes): orders += lines.take(bytes)
            case .wouldBlock: return orders
            case .ended: hasChannelEnded = true
            }
        }
        return orders
    }

    /// Performs what the guard decides, and gives it the results before any other input; returns
    /// whether its work is done.
    private func perform(_ input: GuardInput) -> Bool {
        var unhandled = [input]
        while !unhandled.isEmpty {
            for action in subject.handle(unhandled.removeFirst(), at: .now) {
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
        case .terminateMain: tasks.terminateMain()
        case .terminateAll: tasks.terminateAll()
        case .killAll:
            hasKilled = true
            return tasks.killAll()
        case .kill(let task): tasks.kill(task)
        case .look: return [.looked(stopped: tasks.stopped)]
        case .holdAddress: return resources.addresses.map { [$0.hold()] } ?? []
        case .announceAddress: resources.addresses?.announce()
        case .releaseAddress: resources.addresses?.release()
        case .unit(let action): return resources.units?.perform(action).map(GuardInput.unit) ?? []
        case .report(let report): tell(tasks.explain(report, beside: resources.units))
        case .send(let bytes, let address): send(bytes, to: address)
        case .closeSocket: socket = nil
        case .exit: break
        }
        return []
    }

    /// If the channel is full, the report is lost; the daemon then acts at its own deadline.
    private func tell(_ report: GuardReport) { _ = try? channel.write(report.bytes[...]) }

    private func send(_ bytes: [UInt8], to address: [UInt8]) {
        guard let address = SocketAddress(text: String(decoding: address, as: UTF8.self)) else {
            return
        }
        let mayReach = address.isLoopback || !own.isLoopback
        let outcome = mayReach ? socket?.send(bytes, to: address) : nil
        guard outcome != .sent else { return }
        // The daemon has listened at another address since its start, which is free now.
        guard let origin = address.originHere?.withPort(own.port) else { return }
        _ = try? UDPSocket(boundTo: origin).send(bytes, to: address)
    }
}
