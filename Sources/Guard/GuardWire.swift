import ClusterModel
import FailoverCore
import FoundationEssentials

// One packet of the socket is one JSON value. Limit: `GuardWire.maximumPacket`.

/// What the daemon sends. The first message is `hello`.
enum DaemonMessage: Sendable, Codable {
    case hello(GuardHello)
    case order(GuardOrder)
}

/// What the guard sends. The first message is `welcome` or `rejected`; after `rejected` it closes.
enum GuardMessage: Sendable, Codable {
    case welcome(GuardWelcome)
    case rejected(String)
    case report(GuardReport)
}

struct GuardHello: Sendable, Codable {
    var version: Int
    var clusterID: ClusterID?
    /// The daemon's clock when it sent this.
    var instant: ClockStamp
    /// How the daemon is configured (D8); nil also from one that knows no watchdog.
    var watchdog: WatchdogSettings?
    /// LE13; nil from a daemon that knows no suspension.
    var suspensionTimeoutMilliseconds: Int64?
}

struct GuardWelcome: Sendable, Codable {
    var version: Int
    var instant: ClockStamp
    var processID: Int32
    var dataDirectory: String
    /// What the guard was not permitted to do at its start, for `doctor`.
    var limitations: [String]
    var status: GuardStatus
    /// The version of the guard's program; nil from 1.2.0 and earlier.
    var programVersion: String?
}

enum GuardWire {
    static let version = 1
    static let maximumPacket = 128 * 1024
    /// Both sides must count the same time; another time namespace shows here.
    static let clockTolerance = Duration.milliseconds(50)
    /// How long the daemon waits for the answer to its hello. Older greetings come from nobody who still listens.
    static let answerLimit = Duration.seconds(1)

    /// Whether a stamp of the other side can have been read between two readings of the own clock: a busy machine may let either
    /// side wait for a processor, and that is no difference of clocks.
    static func agrees(_ stamp: ClockStamp, between begin: ClockStamp, and end: ClockStamp) -> Bool {
        let tolerance = clockTolerance.inNanoseconds
        func isWithin(_ part: KeyPath<ClockStamp, Int64>) -> Bool {
            stamp[keyPath: part] >= begin[keyPath: part] - tolerance && stamp[keyPath: part] <= end[keyPath: part] + tolerance
        }
        return isWithin(\.raw) && isWithin(\.suspended)
    }

    static func encode(_ message: some Encodable) throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return [UInt8](try encoder.encode(message))
    }

    static func decode<T: Decodable>(_ type: T.Type, from bytes: some Sequence<UInt8>) throws -> T {
        try JSONDecoder().decode(type, from: Data(bytes))
    }
}
