import Glibc
import Testing

@testable import RaftPOSIX

@Suite("Why a program cannot be started")
struct ProgramProblemTests {
    /// Returns the problem that is reported for an executable file with this content.
    private func problem(of text: String, after number: ErrorNumber? = nil) throws -> String? {
        var name = Array("/tmp/posix-tests-XXXXXX".utf8CString)
        let number0 = unsafe mkstemp(&name)
        let path = String(decoding: name.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        defer { _ = unsafe unlink(path) }
        let file = FileDescriptor(owning: try #require(number0 >= 0 ? number0 : nil))
        #expect(fchmod(file.rawValue, 0o700) == 0)
        _ = consume file
        try FileUtilities.write(text, to: path)
        if let number {
            return LaunchConfiguration.explainLaunchFailure(ofProgram: path, error: number)
        }
        return LaunchConfiguration.launchProblem(ofProgram: path)
    }

    @Test(
        "a script is diagnosed as unable to run if its interpreter is missing or its #! line ends with a carriage return",
        arguments: [
            ("#!/bin/sh\n", nil), ("#! /bin/sh -e\n", nil), ("#!/usr/bin/env sh\n", nil),
            ("#!/usr/bin/env -S sh -e\n", nil), ("no script", nil), ("", nil), ("#!", nil),
            (
                "#!/opt/python/bin/python3 -u\n",
                "its interpreter /opt/python/bin/python3 is missing"
            ),
            ("#!/usr/bin/env no-such-node\n", "its interpreter no-such-node is not in PATH"),
            (
                "#!/bin/sh\r\necho\r\n",
                "its first line ends with a carriage return: save it with the line ends of Unix"
            ),
        ] as [(String, String?)])
    func script(text: String, expected: String?) throws {
        #expect(try problem(of: text) == expected)
    }

    @Test(
        "a program name such as \"sleep 5\" is recognized as a command line that should be split into arguments"
    )
    func oneWord() {
        #expect(
            LaunchConfiguration.launchProblem(ofProgram: "sleep 5")
                == "there is no program \"sleep 5\"; write its arguments as words of their own, or use "
                + "/bin/sh -c")
        #expect(
            LaunchConfiguration.launchProblem(ofProgram: "no-such 5")
                == "not found, or not executable")
        #expect(
            LaunchConfiguration.launchProblem(ofProgram: "no-such")
                == "not found, or not executable")
        #expect(LaunchConfiguration.launchProblem(ofProgram: "sleep") == nil)
    }

    @Test(
        "a misleading ENOENT from exec is replaced by its real cause, and other errors are left alone"
    )
    func afterFailure() throws {
        let loader = "it was built for another system: the loader that it names is missing here"
        #expect(try problem(of: "\u{7F}ELF", after: .notFound) == loader)
        #expect(try problem(of: "#!/no/such\n", after: .notFound)?.contains("/no/such") == true)
        #expect(try problem(of: "#!/no/such\n", after: .accessDenied) == nil)
        #expect(
            LaunchConfiguration.explainLaunchFailure(ofProgram: "/no/such", error: .notFound) == nil
        )
        #expect(
            LaunchConfiguration.explainLaunchFailure(ofProgram: "sleep 5", error: .notFound)?
                .contains(
                    "/bin/sh -c") == true)
    }
}
