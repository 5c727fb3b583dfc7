import ClusterModel
import FoundationEssentials

package enum PeerCoding {
    package static func encode<T: Encodable>(_ value: T) -> [UInt8] {
        do { return [UInt8](try JSONEncoder().encode(value)) } catch { return [] }
    }
    package static func decode<T: Decodable>(_ type: T.Type, _ bytes: [UInt8]) throws(BastionError) -> T {
        do { return try JSONDecoder().decode(type, from: Data(bytes)) } catch {
            throw BastionError(.invalidData, "a peer's message cannot be read", detail: "\(error)")
        }
    }
}
