import ClusterModel
import ConfigFiles
import Glibc
import PostgresControl

/// What the data directory of a PostgreSQL says that need not run.
package enum PostgresIdentity {
    package static func controlFile(_ configuration: NodeConfiguration) async -> ControlFile? {
        guard let programs = configuration.programDirectory, let data = configuration.postgresql?.dataDirectory else { return nil }
        return await OutsideProgram.controlFile(programs: programs, dataDirectory: data)
    }
}
