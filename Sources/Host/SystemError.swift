import ClusterModel
import Glibc

/// An `errno`. A function of this module that returns false or nil leaves the cause in `last`.
package struct SystemError: Error, Sendable, Hashable {
    package let number: Int32

    package init(number: Int32) { self.number = number }

    package static var last: SystemError { SystemError(number: errno) }

    package var text: String { String(cString: strerror(number)) }
    package var isDiskFull: Bool { number == ENOSPC || number == EDQUOT }

    /// - Parameter what: The start of the message, such as `could not open`.
    package func failure(_ what: String, path: String) -> BastionError { BastionError(.io, "\(what) \"\(path)\"", detail: text) }
}
