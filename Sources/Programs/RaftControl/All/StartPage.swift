internal import RaftControlKit
internal import RaftHTTP
internal import Raft
internal import RaftClient
internal import RaftPage
internal import RaftVerdict

/// Serves the paths of `raftctl serve --all` that combine all clusters, which are `/`, `/state` and
/// `/metrics`.
///
/// A response needs fresh data from every cluster. While requests are waiting, `WebServer` calls
/// `neededQueries(forClusterAt:paths:)` to learn what to query, and passes the results to
/// `storeQueryResults(_:forClusterAt:)`. Once every cluster has contributed, `response(for:at:)`
/// returns the response.
struct StartPage {
    private let clusters: [ClusterDirectory.LoadedCluster]
    /// The error messages about clusters that cannot be served, which the page lists.
    private let problems: [String]

    /// Each cluster's state, collected to answer the pending HTTP requests.
    ///
    /// An element is `nil` until that cluster's query has finished.
    private var views: [ClusterView?]
    /// Each cluster's metrics, collected to answer the pending HTTP requests.
    ///
    /// An element is `nil` until that cluster's query has finished.
    private var metrics: [String?]

    init(_ clusters: [ClusterDirectory.LoadedCluster], problems: [String]) {
        self.clusters = clusters
        self.problems = problems
        views = clusters.map { _ in nil }
        metrics = clusters.map { _ in nil }
    }

    /// Returns the queries that one cluster still has to answer before the given URL paths can be
    /// served.
    func neededQueries(forClusterAt index: Int, paths: [String]) -> [QueryScheduler.QueryKind] {
        let isViewRequested = paths.contains { $0 == "/" || $0 == "/state" }
        let needsView = views[index] == nil && isViewRequested
        let needsMetrics = metrics[index] == nil && paths.contains("/metrics")
        return (needsView ? [.state] : []) + (needsMetrics ? [.metrics] : [])
    }

    /// Stores the state or the metrics that a query to one cluster has returned.
    mutating func storeQueryResults(_ results: ClusterWebsite.QueryResults, forClusterAt index: Int)
    {
        views[index] = results.view ?? views[index]
        metrics[index] = results.metrics ?? metrics[index]
    }

    /// Returns the response for a path, or `nil` if the data of some cluster is still missing.
    func response(for path: String, at now: Instant) -> Response? {
        switch path {
        case "/": overview.map { renderPage($0, at: now) }
        case "/state": overview.map { Response(.ok, .json, $0.json) }
        case "/metrics": mergedMetrics.map { Response(.ok, .metrics, $0.text) }
        case "*": Response(.ok)
        default: Response(.notFound)
        }
    }

    /// Discards the data that no waiting request needs, so that a later request does not get stale
    /// data.
    mutating func discardResults(exceptFor paths: [String]) {
        if !paths.contains(where: { $0 == "/" || $0 == "/state" }) {
            views = views.map { _ in nil }
        }
        if !paths.contains("/metrics") { metrics = metrics.map { _ in nil } }
    }

    /// The grid of all clusters, or `nil` if the state of some cluster is still missing.
    private var overview: MultiClusterOverview? {
        let rows = zip(clusters, views).compactMap { cluster, view in
            view.map { MultiClusterOverview.Row(cluster: cluster, view: $0) }
        }
        return rows.count == clusters.count ? MultiClusterOverview(rows: rows) : nil
    }

    /// The merged metrics of all clusters, or `nil` if those of some cluster are still missing.
    private var mergedMetrics: PrometheusExposition? {
        guard !metrics.contains(nil) else { return nil }
        var exposition = PrometheusExposition()
        for text in metrics { exposition.addMetrics(text ?? "") }
        return exposition
    }
}

extension StartPage {
    /// Renders the HTML start page, which lists any problems above the grid of `raftctl state
    /// --all`.
    private func renderPage(_ overview: MultiClusterOverview, at now: Instant) -> Response {
        let headlines = overview.rows.map { headline(of: $0, at: now) }
        let unhealthyCount = headlines.count { $0.tone != .good } + problems.count
        let total = pluralized(headlines.count + problems.count, "service")
        let isBad = !problems.isEmpty || headlines.contains { $0.tone == .bad }
        let tone: StatusTone =
            if isBad {
                .bad
            } else if unhealthyCount > 0 {
                .warning
            } else {
                .good
            }
        let title =
            unhealthyCount == 0
            ? "All is well with \(total)" : "Look at \(unhealthyCount) of \(total)"
        let findings =
            zip(overview.rows, headlines).flatMap { row, headline in
                headline.findings.map { $0.htmlListItem(serviceName: row.cluster.name) }
            } + problems.map { #"<li data-tone="bad"><b>\#($0.htmlEscaped)</b></li>"# }
        let columns = (["service"] + overview.machines + ["state"])
            .map { #"<th scope="col">\#($0.htmlEscaped)</th>"# }
        let rows = zip(overview.rows, headlines).map { htmlRow(for: $0, $1, in: overview) }
        let page = ServerRenderedPage(
            title: title,
            body: """
                <header><div id="headline" data-tone="\(tone.rawValue)"><h1>\(title)</h1>
                <ul id="findings">\(findings.joined(separator: "\n"))</ul></div></header>
                <main id="grid" class="scrolled"><table>
                <thead><tr>\(columns.joined())</tr></thead>
                <tbody>\(rows.joined(separator: "\n"))</tbody>
                </table></main>
                """)
        return Response(
            .ok, .html, page.html,
            contentSecurityPolicy: page.contentSecurityPolicy + "; frame-ancestors 'none'")
    }

    /// Returns the one-line status of a cluster for the start page.
    ///
    /// A headline may end in a `{since}` or `{for}` placeholder, which a cluster's live page keeps
    /// up to date. The start page is static, so the placeholder is replaced here by a fixed
    /// duration.
    private func headline(of row: MultiClusterOverview.Row, at now: Instant) -> StatusHeadline {
        var builder = HeadlineBuilder(MachineNames(row.cluster.configuration))
        var headline = builder.headline(for: row.view, at: now)
        for placeholder in ["since {since}", "for {for}"] where headline.text.hasSuffix(placeholder)
        {
            let duration = headline.since.map { now - $0 } ?? .zero
            headline.text = "\(headline.text.dropLast(placeholder.count))for \(duration.inWords)"
        }
        return headline
    }

    /// Returns the HTML table row for one cluster.
    private func htmlRow(
        for row: MultiClusterOverview.Row, _ headline: StatusHeadline,
        in overview: MultiClusterOverview
    ) -> String {
        let name = row.cluster.name.htmlEscaped
        let cells = overview.cells(of: row).map {
            #"<td data-tone="\#($0.colour.tone.rawValue)"><span class="doing">\#($0.text.htmlEscaped)</span></td>"#
        }
        return #"<tr><th scope="row"><a href="cluster/\#(name)/">\#(name)</a></th>"#
            + "\(cells.joined())<td>\(headline.text.htmlEscaped)</td></tr>"
    }
}

extension StatusHeadline.DisplayedFinding {
    /// Returns this finding as an HTML list item that begins with the service's name.
    fileprivate func htmlListItem(serviceName service: String) -> String {
        #"<li data-tone="\#(tone.rawValue)"><b>\#(service.htmlEscaped): \#(cause.htmlEscaped)</b>"#
            + ": \(remedy.htmlEscaped).</li>"
    }
}

extension String {
    /// The text with the characters that are special in HTML replaced by character references.
    fileprivate var htmlEscaped: String {
        unicodeScalars.map { "&<>\"'".unicodeScalars.contains($0) ? "&#\($0.value);" : String($0) }
            .joined()
    }
}
