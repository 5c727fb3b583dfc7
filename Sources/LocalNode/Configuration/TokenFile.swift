import ClusterModel
import HTTPAPI
import Host

/// A file that holds the API token.
package enum TokenFile {
    package static func token(in path: String) throws(BastionError) -> Secret {
        let isInput = path == "-"
        guard let token = (isInput ? readLine() : Files.text(of: path)).flatMap({ ClientConnection.token($0, source: path) }) else {
            let place = isInput ? "on standard input" : "in \"\(path)\", or it cannot be read"
            throw BastionError(.io, "there is no token \(place)")
        }
        return Secret(String(decoding: token.value, as: UTF8.self))
    }
}
