import Raft
import RaftConfiguration
import RaftWire
import Testing

@testable import ExampleViews
@testable import RaftClient
@testable import RaftControl
@testable import RaftVerdict

@Suite("The results that scripts rely on are the same as in version 0.9.5")
struct RecordedVerdictTests {
    /// The results of version 0.9.5, with one base-32 digit for each view.
    ///
    /// The five bits of a digit are the five results that `statuses()` computes.
    private let recorded = """
        uvuj0uvvhh0jniv0vougvvi0jghuvg03gjqjgujihviivr3jjjnqjvrhvrj0ijjg3rvgmj0rgjjvi1v0jjgijor00g
        vhjvhuvgjvhiihuiinnj3jh0vnivhvgjgmjjjhn0ijivuvvvivjg0vj0jgivv0hh0vi0ju0gjrihjvrrun2hhiuuir
        nvhu0mg20gngvih0ngvj0vjui0iu30gvvguivh0igugvr0hjiiv3jnvng00vh0vigv10vvvvimiii0njiihjiii0gj
        jvg0vvngjgih0jnji3vjvvjhvvjv00jgj0000ujq0vjjjj30hhnigvhvjng0j0gj0jih0vii0jhvi0vni0iugihivj
        jvn0igjj2nij0iijiih30jvgjjjvgjrv2grvq0jn1muv0iuvjjv0jh0g00rivjjj0vhhiiji0vj3jj33vig0g0jjij
        onhjhjmjigvivvjjjjjjigjnrvhjhnviv00jrvj2gjvvuijo0v0hjuvunjijigh0iqmvhi0vgnijvvijrgjj0jjrji
        03ujjigihjjjhroi0juj3jjv00j00ui0igvovjihjivv0nvgjjjvnuvguiv3jii0h3j0hn0uhvj00jivjju0gnuihi
        hjjiijgiu0hijgh0vjjigvijnjii0jn0gigj0vqvvvigvuuugvhug20iiijuijujvjjqi0ijgjvjgiuiiiuhgvviii
        vvvjhq0ivj0v0v0vughjinivgjgghvhrjrijnhvgiu30g000j0junivn2ij2j2ihqrriqgjmnjgjijvjvvhivigjin
        juhiovvhijj3ir0ji0h0uijiivjim0iigiv0i0qjvgiv0j00nv0iiinigjhj0jiqivjviv0iui00vuvrhjvijm0ijv
        """.filter { !$0.isNewline }

    @Test(
        "raftctl gives the same health results as version 0.9.5 for 900 faulty clusters"
    )
    func statuses() throws {
        let views = try faultyViews()
        let file = try cluster(of: 1)
        var all = ""
        for view in views {
            let metrics = file.metricsText(of: [], at: [], fullView: view)
            let last = view.peers[view.peers.count - 1]
            let verdict = view.verdict
            let results = [
                verdict.hasOneLeader, metrics.contains("raft_healthy{cluster=\"demo\"} 1"),
                verdict.isReady, view.notReadyMessage(for: last) == nil,
                view.reasonNotToStop([last.id]) == nil,
            ]
            all += String(results.reduce(0) { $0 * 2 + ($1 ? 1 : 0) }, radix: 32)
        }
        #expect(recorded.count == views.count)
        #expect(zip(all, recorded).enumerated().filter { $1.0 != $1.1 }.map(\.offset) == [])
    }

    @Test("raftctl state --json still has every field that it had in version 0.9.5")
    func fields() throws {
        let parts = try faultyViews().prefix(200).flatMap { $0.json.split(separator: ":") }
        let names = Set(parts.compactMap { $0.last == "\"" ? $0.split(separator: "\"").last : nil })
        let recorded = """
            address bootstrap bytes catchUp cause cleanup command commitIndex configuration
            differsFromHere differsFromMost diskFault diskFull diskHung drained entries exits
            failures floatingIPs holdsFloatingIPs holdsLease id isLeader keys kind lacksGate
            lastLogIndex lastLogTerm lastStatus leader lease logBytes mayEscape mayVote members
            nextTry otherHistory pid priority reachable reason reloadRefused restartKeys revision
            role since standby state store stranger term unchecked unfit unheard version votedFor
            """
        #expect(Set(recorded.split(whereSeparator: \.isWhitespace)).subtracting(names) == [])
    }
}
