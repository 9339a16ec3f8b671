import Glibc
import RaftPOSIX
import Testing

@testable import RaftDaemon
@testable import RaftHost

@Suite("Signals during startup")
struct StartupSignalTests {
    @Test(
        "during startup, SIGTERM and SIGINT count as requests to stop, and SIGHUP stays queued for the event loop"
    )
    func stop() async {
        await #expect(processExitsWith: .success) {
            let signals = try SignalPipe([.terminate, .interrupt, .hangUp])
            raise(SIGHUP)
            guard !signals.hasStopSignal(), signals.next() == .hangUp else { exit(1) }
            for signal in [Signal.terminate, .interrupt] {
                raise(signal.rawValue)
                guard signals.hasStopSignal() else { exit(2) }
                while let next = signals.next() { if next == signal { break } }
            }
        }
    }
}
