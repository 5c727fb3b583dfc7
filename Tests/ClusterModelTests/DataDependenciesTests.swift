import ClusterModel
import Testing

@Suite struct DataDependenciesTests {
    private let own = DataDependencies(systemIdentifier: 1, values: ["a": "1", "b": "2", "new": "3"], missingFiles: ["files of x"])

    @Test func `SE13: only what both have read, and what the primary has, can differ`() {
        let primary = DataDependencies(systemIdentifier: 1, values: ["a": "1", "b": "9", "dropped": "4"])
        #expect(own.differences(from: primary) == ["files of x are missing", "b differs: 2 here, 9 on the primary"])
        #expect(own.differences(from: own).isEmpty)
    }

    @Test func `SE13: a setting differs only if both servers have reported it`() {
        let replica = DataDependencies(systemIdentifier: 1, settings: ["timezone": "GMT", "lc_time": "C"])
        let primary = DataDependencies(systemIdentifier: 1, settings: ["timezone": "Asia/Tokyo", "lc_time": "C", "xmlbinary": "hex"])
        #expect(replica.differences(from: primary) == ["setting \"timezone\" differs: 'GMT' here, 'Asia/Tokyo' on the primary"])
        #expect(DataDependencies(systemIdentifier: 1).differences(from: primary).isEmpty)
        #expect(replica.differences(from: DataDependencies(systemIdentifier: 1)).isEmpty)
    }

    @Test func `SE13: the values of another major version are not compared`() {
        #expect(own.differences(from: DataDependencies(systemIdentifier: 2, values: ["b": "9"])) == ["files of x are missing"])
        #expect(own.differences(from: nil) == ["files of x are missing"])
    }
}
