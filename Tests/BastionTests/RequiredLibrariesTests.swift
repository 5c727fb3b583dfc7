import ClusterModel
import Testing

@testable import NodeDaemon

@Suite struct RequiredLibrariesTests {
    @Test func `the daemon's libraries load, and a missing one is named with its package`() throws {
        try RequiredLibraries.load(isWitness: false)
        let error: BastionError? = #expect(throws: BastionError.self) {
            try RequiredLibraries.load(library: "libabsent.so.1", debianPackage: "libabsent1")
        }
        #expect(error?.code == .invalidConfiguration)
        #expect(error?.message == "could not load library \"libabsent.so.1\"")
        #expect(error?.hint?.contains("libabsent1") == true)
    }
}
