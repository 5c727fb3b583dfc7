import ClusterModel
import Testing

@Suite struct WallTimeTests {
    private let time: WallTime = WallTime(milliseconds: 1_771_293_659_987)

    @Test func `every format rounds down`() {
        #expect(time.preciseText == "2026-02-17T02:00:59.987Z")
        #expect(time.description == "2026-02-17T02:00:59Z")
        #expect(time.compact == "20260217T020059Z")
        #expect(time.timeOfDay == "02:00Z")
        #expect(time.seconds == 1_771_293_659 && WallTime(milliseconds: -1).seconds == -1)
    }

    @Test func `it is stored in whole seconds`() throws {
        let bytes = try JSONText.encode([time])
        #expect(String(decoding: bytes, as: UTF8.self) == #"["2026-02-17T02:00:59Z"]"#)
        #expect(try JSONText.decode([WallTime].self, from: bytes) == [WallTime(seconds: time.seconds)])
    }

    @Test(arguments: ["2026-02-17T02:00:59.987Z", "2026-02-17T03:00:59+01:00", "2026-02-17 02:00:59Z", "2026-02-17"])
    func `other spellings may be typed but not stored`(text: String) {
        #expect(WallTime(parsing: text) != nil)
        #expect(WallTime(text) == nil)
    }
}
