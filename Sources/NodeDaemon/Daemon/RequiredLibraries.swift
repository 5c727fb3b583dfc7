import CLinux
import ClusterModel
import Glibc

/// Loads at the daemon's start what other commands load on first use, so that a missing library cannot end it later.
package enum RequiredLibraries {
    package static func load(isWitness: Bool) throws(BastionError) {
        try load(library: PGB_LIBARCHIVE, debianPackage: "libarchive13")
        if !isWitness { try load(library: PGB_LIBPQ, debianPackage: "libpq5") }
    }

    package static func load(library: String, debianPackage: String) throws(BastionError) {
        // The handle is never closed, so the library stays mapped even if its package is removed.
        guard dlopen(library, RTLD_LAZY | RTLD_LOCAL) == nil else { return }
        throw BastionError(
            .invalidConfiguration, "could not load library \"\(library)\"", detail: dlerror().map { String(cString: $0) },
            hint: "install it; Debian's package is \(debianPackage)")
    }
}
