import ClusterModel
import Digests
import Operations

/// Keys as daemons take them.
enum RunKey {
    /// `run-id/step/item` with points for the slashes, which no id contains; a long one is shortened by its hash.
    static func wire(_ key: String) -> RequestID? {
        let plain = String(key.map { $0 == "/" ? "." : $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) ? $0 : "_" })
        if plain.utf8.count <= 128, plain == key.replacing("/", with: ".") { return RequestID(plain) }
        return RequestID("\(plain.prefix(60))-\(SHA256.hex(key).prefix(40))")
    }
}
