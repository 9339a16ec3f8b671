import Glibc
import RaftPOSIX
import Testing

@testable import RaftDaemon
@testable import RaftHost

@Suite("Before a peer listens")
struct OwnAddressTests {
    @Test("SIGTERM and SIGINT abort the startup, and all signals stay queued for the loop")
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
