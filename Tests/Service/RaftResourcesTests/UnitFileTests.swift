import RaftPOSIX
import Testing

@testable import RaftResources

@Suite(
    "What the files of this machine mean for a unit's gate and start",
    .needsRight(to: .createNamespaces))
struct UnitFileTests {
    @Test("a file exposes a root gate if another user may change it, or anything that leads to it")
    func exposure() async {
        await #expect(processExitsWith: .success) { try Self.checkExposure() }
    }

    private static func checkExposure() throws {
        let cases: [(setUp: String, path: String?)] = [
            ("true", nil), ("chown 1 app.env", "/srv/app.env"),
            ("chmod g+w app.env", "/srv/app.env"),
            ("chmod o+w lib", "/srv/lib/a.so"), ("chown 1 lib/a.so lib/b.so", "/srv/lib/a.so"),
            ("mkdir -m 777 open; touch open/b.so; ln -sf ../open/b.so lib", "/srv/lib/b.so"),
        ]
        for (setUp, path) in cases {
            let machine = try FakeMachine()
            try machine.write(
                "/srv/app.env", "EMPTY=\n LD_PRELOAD = \"/srv/lib/a.so /srv/lib/b.so\"\n")
            try machine.shell("umask 022; cd /srv; mkdir lib; touch lib/a.so lib/b.so; \(setUp)")
            var app = try unit(["EnvironmentFiles": [["/srv/*.env", 0]]])
            app.runsConditionsAsRoot = true
            #expect(app.pathThatExposesRoot == path, "\(setUp)")
        }
    }

    @Test("the marker of a first start can be used only once, and only if it can be removed")
    func firstStartMarker() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine()
            let marker = FirstStartMarker(cluster: "web")
            try marker.write(clusterID: 7)
            #expect([marker.take(), marker.take()] == [7, nil])
            try marker.write(clusterID: 7)
            try machine.dropRoot()
            #expect(marker.take() == nil)
        }
    }

    @Test("a RootDirectory= hides the gate only if the gate file or a program is certainly missing")
    func rootDirectory() async {
        await #expect(processExitsWith: .success) { try Self.checkRootDirectory() }
    }

    private static func checkRootDirectory() throws {
        let (gate, programs) = (["run/raft/web"], ["usr/bin/test", "bin/sh"])
        let root: Settings = ["RootDirectory": "/srv/root"]
        let cases: [(files: [String], bound: [BusValue], isHidden: Bool)] = [
            (gate + programs, [], false), (gate, [], true), (programs, [], true),
            (programs, ["/run"], false), (gate, ["/usr/bin/test"], true),
            (gate, ["/usr/bin/test", "/bin/sh"], false),
            (gate, ["/usr/bin/test", .text(FileUtilities.realPath("/bin/sh"))], false),
        ]
        for (files, bound, isHidden) in cases {
            let machine = try FakeMachine()
            for file in files { try machine.write("/srv/root/\(file)") }
            let app = try unit(root, ["BindPaths": .list(bound.map { [$0, $0] })])
            #expect((app.hiddenGateWarning != nil) == isHidden, "\(files) \(bound)")
        }

        // Looking into this directory would mount a disk that the leader may be using.
        try FakeMachine().write("/proc/self/mounts", "systemd-1 /srv autofs rw 0 0\n")
        #expect(try unit(root).hiddenGateWarning == nil)

        // An ordinary user's `raftctl` cannot look into this directory.
        let machine = try FakeMachine()
        try machine.shell("mkdir -m 700 /srv/root")
        try machine.dropRoot()
        #expect(try unit(root).hiddenGateWarning == nil)
    }

    @Test("another unit may provide the target of a link in /usr/sbin, but cannot repair a package")
    func packagedProgram() async {
        await #expect(processExitsWith: .success) {
            let machine = try FakeMachine(emptying: ["/usr/sbin"])
            try machine.shell("cd /usr/sbin; touch plain; ln -s /srv/app link")
            for (program, isCertain) in [("/usr/sbin/plain", true), ("/usr/sbin/link", false)] {
                let app = try unit([
                    "ExecStart": command(program), "Wants": ["deploy.service"], "User": "",
                ])
                let prediction = StartPrediction([app])
                #expect((isCertain ? prediction.blockers : prediction.doubts).count == 1)
            }
        }
    }
}
