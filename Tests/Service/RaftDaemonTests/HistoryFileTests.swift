import Raft
import RaftPOSIX
import RaftWire
import Testing

@testable import RaftDaemon

@Suite("The file history")
struct HistoryFileTests {
    private func history(_ numbers: Range<UInt64>) -> SavedHistory {
        let records = numbers.map {
            let outage = Outage(
                .init(.failed, on: NodeID(1)), id: LeaderTime(Term(1), sequence: $0))
            return OutageRecord(outage, endDate: .seconds($0), term: Term(1), leader: NodeID(1))
        }
        let up = Availability(
            nil, from: NodeID(1), at: LeaderTime(Term(1), sequence: numbers.upperBound))
        return SavedHistory(
            owner: 7, lastUpdate: AvailabilityUpdate(up, date: .seconds(9)), records: records)
    }

    @Test("a torn tail costs only its record, and the next save repairs the file")
    func tornTail() throws {
        let directory = try DaemonDirectory()
        var file = HistoryFile(in: directory.file("."))
        file.save(history(0..<1))
        file.save(history(0..<3))
        #expect(file.read() == history(0..<3))
        let bytes = try FileUtilities.read(directory.file("history"), atMost: 9_999)
        for count in bytes.indices {
            let records = SavedHistory(Array(bytes.prefix(count)))?.records ?? []
            #expect(history(0..<3).records.starts(with: records))
        }
        try FileUtilities.replace(directory.file("history"), with: bytes.dropLast(9))
        #expect(file.read()?.records == history(0..<2).records)
        file.save(history(0..<4))
        #expect(file.read() == history(0..<4))
    }

    @Test("outdated records do not make the file grow without a limit")
    func size() throws {
        let directory = try DaemonDirectory()
        var file = HistoryFile(in: directory.file("."))
        for round: UInt64 in 0..<20 { file.save(history(200 * round..<200 * round + 256)) }
        let size = try FileUtilities.read(directory.file("history"), atMost: 1 << 20).count
        #expect(size < HistoryFile.maximumBytes * 5 / 4)
        #expect(file.read()?.records.suffix(256) == history(3_800..<4_056).records[...])
    }

    @Test("a file of format 1 opens")
    func firstFormat() {
        let text = """
            {"format":1,"owner":7,"leader":1,"term":1,"at":2,"ago":0,"now":9000}
            {"term":1,"at":1,"cause":"failed","on":1,"ms":0,"began":1000,"endTerm":1,"leader":1,"elected":1000}
            """
        #expect(SavedHistory(Array(text.utf8)) == history(1..<2))
    }
}
