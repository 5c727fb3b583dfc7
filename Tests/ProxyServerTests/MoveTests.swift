import ClusterModel
import Testing

@testable import ProxyServer

struct MoveTests {
    @Test func `PX14 while writes wait, only the jobs of waiting clients run, and the others keep their order`() async throws {
        let started: Watched<[Int]> = Watched([])
        let loop: ProxyLoop = ProxyLoop()
        loop.execute {
            let queue: MoveQueue = MoveQueue(loop: loop)
            queue.pace = .stopped
            var tickets: [MoveQueue.Ticket] = []
            for number in 0..<20 {
                tickets.append(
                    queue.enqueue {
                        started.update { $0.append(number) }
                        tickets[number].release()
                        queue.pace = .gentle
                    })
            }
            tickets[3].release()
            queue.hurry(tickets[19])
        }
        let order: [Int] = try await started.wait("all jobs") { $0.count == 19 }
        loop.execute { loop.stop() }
        #expect(order == [19] + (0..<19).filter { $0 != 3 })
    }

    @Test func `PX14 a proxy has reached a step when all its loops have, and tells each change once`() {
        final class Loop {}
        let (stages, loops): (LoopStages, [Loop]) = (LoopStages(loopCount: 2), [Loop(), Loop()])
        var told: [SwitchoverStage] = []
        func note(loop: Int, sessions: Int, isPrepared: Bool) {
            var preparation: SwitchoverStage.Preparation = SwitchoverStage.Preparation()
            (preparation.sessions, preparation.isPrepared) = (sessions, isPrepared)
            let stage: SwitchoverStage = SwitchoverStage(id: "sw", isDrained: false, preparation: preparation)
            stages.note(stage, of: ObjectIdentifier(loops[loop])) { told.append($0) }
        }
        note(loop: 0, sessions: 5, isPrepared: true)
        note(loop: 1, sessions: 1, isPrepared: false)
        note(loop: 1, sessions: 1, isPrepared: false)
        note(loop: 1, sessions: 4, isPrepared: true)
        stages.note(SwitchoverStage(id: "sw", isDrained: true), of: ObjectIdentifier(loops[0])) { told.append($0) }
        #expect(told.map(\.preparation?.sessions) == [6, 9] && told.map(\.preparation?.isPrepared) == [false, true])
    }

    @Test func `PX15 a function may have been added since a login, but none changed or dropped`() throws {
        func version(_ columns: String...) throws -> CodeVersion { try #require(CodeVersion(row: columns.map { Array($0.utf8) })) }
        let atLogin: CodeVersion = try version("4", "16384", "77", "")
        #expect(try version("4", "16390", "99", "77").extends(atLogin))
        #expect(try !version("5", "16384", "77", "77").extends(atLogin), "one came and went")
        #expect(try !version("4", "16384", "78", "78").extends(atLogin), "one was replaced, and the statistics are late")
    }

    @Test func `PX15 only the logins of a storm share a version, and only for a second`() {
        var cache: CodeVersionCache = CodeVersionCache()
        let now: ContinuousClock.Instant = .now
        let storm: [(first: CodeVersionCache.Entry, mustRead: Bool)] = (0..<100).map { _ in cache.noteLogin(database: "a", at: now) }
        #expect(storm.count { $0.mustRead } == 8 && storm[99].first === storm[0].first)
        let other: Bool = cache.noteLogin(database: "b", at: now).mustRead
        let later: (first: CodeVersionCache.Entry, mustRead: Bool) = cache.noteLogin(database: "a", at: now + .seconds(1))
        #expect(other && later.mustRead && later.first !== storm[0].first)
    }
}
