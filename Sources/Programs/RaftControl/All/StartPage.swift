internal import RaftHTTP
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftPage
internal import RaftVerdict
internal import RaftWire

/// The paths of `raftctl serve --all` that are about all clusters: `/`, `/state` and `/metrics`.
struct StartPage {
    private let services: [Services.Service]
    private let problems: [String]

    /// What each cluster has contributed to the requests that wait.
    private var views: [ClusterView?]
    private var metrics: [String?]

    init(_ services: [Services.Service], problems: [String]) {
        self.services = services
        self.problems = problems
        views = services.map { _ in nil }
        metrics = services.map { _ in nil }
    }

    /// The queries that the cluster at this index still owes to requests for these paths.
    func needs(of index: Int, for paths: [String]) -> [Questions.Kind] {
        let needsView = views[index] == nil && paths.contains { $0 == "/" || $0 == "/state" }
        let needsMetrics = metrics[index] == nil && paths.contains("/metrics")
        return (needsView ? [.state] : []) + (needsMetrics ? [.metrics] : [])
    }

    mutating func take(_ findings: ClusterSite.Findings, of index: Int) {
        views[index] = findings.view ?? views[index]
        metrics[index] = findings.metrics ?? metrics[index]
    }

    /// The response for a path; `nil` until every cluster has contributed.
    func response(for path: String, at now: Instant) -> Response? {
        switch path {
        case "/": overview.map { page($0, at: now) }
        case "/state": overview.map { Response(.ok, .json, $0.json) }
        case "/metrics": exposition.map { Response(.ok, .metrics, $0.text) }
        case "*": Response(.ok)
        default: Response(.notFound)
        }
    }

    /// Drops what no request waits for, so that the next one gets nothing old.
    mutating func forget(keepingFor paths: [String]) {
        if !paths.contains(where: { $0 == "/" || $0 == "/state" }) {
            views = views.map { _ in nil }
        }
        if !paths.contains("/metrics") { metrics = metrics.map { _ in nil } }
    }

    private var overview: Overview? {
        let rows = zip(services, views).compactMap { service, view in
            view.map { Overview.Row(service: service, view: $0) }
        }
        return rows.count == services.count ? Overview(rows: rows) : nil
    }

    private var exposition: Exposition? {
        guard !metrics.contains(nil) else { return nil }
        var exposition = Exposition()
        for text in metrics { exposition.add(text ?? "") }
        return exposition
    }
}

extension StartPage {
    /// The grid of `raftctl state --all`, below what is wrong.
    private func page(_ overview: Overview, at now: Instant) -> Response {
        let headlines = overview.rows.map { headline(of: $0, at: now) }
        let troubled = headlines.count { $0.tone != .good } + problems.count
        let total = counted(headlines.count + problems.count, "service")
        let isBad = !problems.isEmpty || headlines.contains { $0.tone == .bad }
        let tone: Tone = isBad ? .bad : troubled > 0 ? .warning : .good
        let title = troubled == 0 ? "All is well with \(total)" : "Look at \(troubled) of \(total)"
        let findings =
            zip(overview.rows, headlines).flatMap { row, headline in
                headline.findings.map { $0.html(about: row.service.name) }
            } + problems.map { #"<li data-tone="bad"><b>\#($0.inHTML)</b></li>"# }
        let columns = (["service"] + overview.machines + ["state"])
            .map { #"<th scope="col">\#($0.inHTML)</th>"# }
        let rows = zip(overview.rows, headlines).map { html(of: $0, $1, in: overview) }
        let page = StillPage(
            title: title,
            body: """
                <header><div id="headline" data-tone="\(tone.rawValue)"><h1>\(title)</h1>
                <ul id="findings">\(findings.joined(separator: "\n"))</ul></div></header>
                <main id="grid" class="scrolled"><table>
                <thead><tr>\(columns.joined())</tr></thead>
                <tbody>\(rows.joined(separator: "\n"))</tbody>
                </table></main>
                """)
        return Response(.ok, .html, page.html, policy: page.policy + "; frame-ancestors 'none'")
    }

    /// A service's headline, with a duration in place of the marks that the live page fills in.
    private func headline(of row: Overview.Row, at now: Instant) -> Headline {
        var watch = ServiceWatch(Machines(row.service.configuration))
        var headline = watch.headline(for: row.view, at: now)
        for mark in ["since {since}", "for {for}"] where headline.text.hasSuffix(mark) {
            let span = now - (headline.since ?? now)
            headline.text = "\(headline.text.dropLast(mark.count))for \(span.inWords)"
        }
        return headline
    }

    private func html(of row: Overview.Row, _ headline: Headline, in overview: Overview) -> String {
        let name = row.service.name.inHTML
        let cells = overview.cells(of: row).map {
            #"<td data-tone="\#($0.colour.tone.rawValue)"><span class="doing">\#($0.text.inHTML)</span></td>"#
        }
        return #"<tr><th scope="row"><a href="cluster/\#(name)/">\#(name)</a></th>"#
            + "\(cells.joined())<td>\(headline.text.inHTML)</td></tr>"
    }
}

extension Headline.Remark {
    fileprivate func html(about service: String) -> String {
        #"<li data-tone="\#(tone.rawValue)"><b>\#(service.inHTML): \#(cause.inHTML)</b>"#
            + ": \(remedy.inHTML).</li>"
    }
}

extension String {
    /// The text with references for the characters that HTML would interpret.
    fileprivate var inHTML: String {
        unicodeScalars.map { "&<>\"'".unicodeScalars.contains($0) ? "&#\($0.value);" : String($0) }
            .joined()
    }
}
