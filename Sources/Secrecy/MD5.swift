import COpenSSL
import Digests

/// Only for PostgreSQL's `md5` authentication method.
package enum MD5 {
    /// 32 hexadecimal digits; nil if OpenSSL forbids the algorithm, as in FIPS mode.
    package static func hexDigits(_ bytes: [UInt8]) -> [UInt8]? {
        defer { ERR_clear_error() }
        var digest: [UInt8] = [UInt8](repeating: 0, count: 16)
        guard OpenSSL.isPrepared, EVP_Digest(bytes, bytes.count, &digest, nil, EVP_md5(), nil) == 1 else { return nil }
        return Hexadecimal.digits(digest)
    }
}
