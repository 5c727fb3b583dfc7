import ClusterModel
import Host
import Testing

@testable import PostgresControl

@Suite struct ArchiveOverrideTests {
    @Test func `only another command or a library overrides the managed archive_command`() {
        let managed = SettingsText("archive_command = 'push %p'\n")
        #expect(ArchiveOverride.problem(running: "/bin/true", managed: managed)?.contains("RESET archive_command") == true)
        #expect(ArchiveOverride.problem(running: nil, managed: managed)?.contains("RESET archive_library") == true)
        #expect(ArchiveOverride.problem(running: HeldArchiveCommand.text(of: "push %p", marker: "m"), managed: managed) == nil)
        #expect(ArchiveOverride.problem(running: "push %p", managed: SettingsText("")) == nil)
    }
}
