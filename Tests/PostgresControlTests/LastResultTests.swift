import Testing

@testable import PostgresControl

struct LastResultTests {
    @Test func `a result is computed again only when its input has changed`() {
        let doubled = LastResult<Int, Int>()
        var computed: [Int] = []
        let results = [1, 1, 2, 2, 1].map { input in
            doubled.value(for: input) {
                computed.append($0)
                return $0 * 2
            }
        }
        #expect(results == [2, 2, 4, 4, 2] && computed == [1, 2, 1])
    }
}
