internal import RaftHTTP
internal import Raft
internal import RaftClient
internal import RaftConfiguration
internal import RaftWire

/// The paths of `raftctl serve --all` that are about all clusters: `/`, `/state` and `/metrics`.
struct StartPage {
    private let services: [Services.Service]
    private let problems: [String]

    /// What each cluster has contributed to the requests that wait.
    private var views: [ClusterView?]
    private var metrics: [String?]

    init(_ services: [Services.Service], problems: [String]) {
        (self.services, self.problems) = (services, problems)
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
        case "/": overview.map { Response(.ok, .html, html($0, at: now), policy: Self.policy) }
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
    private static let policy = Response.strictPolicy + "; style-src 'unsafe-inline'; img-src data:"

    private func html(_ overview: Overview, at now: Instant) -> String {
        let items =
            overview.rows.map { item($0, at: now) }
            + problems.map { #"<li class="bad">\#($0.inHTML)</li>"# }
        return """
            <!doctype html>
            <html lang="en">
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width">
            <meta http-equiv="refresh" content="5">
            <link rel="icon" href="data:,">
            <title>Services</title>
            <style>
            html { color-scheme: light dark; font: 1rem/1.5 system-ui, sans-serif }
            body { max-width: 50rem; margin: 2rem auto; padding: 0 1rem }
            ul { list-style: none; padding: 0 }
            li { border-left: .4rem solid grey; margin: .8rem 0; padding: .2rem .8rem }
            a { color: inherit; font-weight: 600 }
            small { display: block; opacity: .75 }
            .good { border-color: seagreen } .warning { border-color: darkorange } .bad { border-color: crimson }
            </style>
            <h1>Services</h1>
            <ul>
            \(items.joined(separator: "\n"))
            </ul>

            """
    }

    /// A service's headline, as a link to its page.
    private func item(_ row: Overview.Row, at now: Instant) -> String {
        var watch = ServiceWatch(Machines(row.service.configuration))
        let headline = watch.headline(for: row.view, at: now)
        var text = headline.text
        let mark = "since {since}"
        if let since = headline.since, text.hasSuffix(mark) {
            text = "\(text.dropLast(mark.count))for \((now - since).inWords)"
        }
        let name = row.service.name
        if !text.hasPrefix("\(name) ") { text = "\(name): \(text)" }
        let advice = headline.advice.isEmpty ? [row.view.verdict] : headline.advice
        return #"<li class="\#(headline.tone.rawValue)"><a href="cluster/\#(name.inHTML)/">"#
            + "\(text.inHTML)</a><small>\(advice.joined(separator: "; ").inHTML)</small></li>"
    }
}

extension String {
    /// The text with references for the characters that HTML would interpret.
    fileprivate var inHTML: String {
        unicodeScalars.map { "&<>\"'".unicodeScalars.contains($0) ? "&#\($0.value);" : String($0) }
            .joined()
    }
}
