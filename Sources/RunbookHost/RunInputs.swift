import ClusterModel
import Operations

/// The inputs of the operations on a run's lock, journal and summary in the cluster.
enum RunInputs {
    /// For `run.beat`, `run.journal` and `run.release`.
    static func identifying(runID: String) -> JSONValue { .record([("run_id", .string(runID))]) }

    /// For `run.record`.
    static func record(summary: RunSummary) throws(BastionError) -> JSONValue {
        .record([("summary", .string(String(decoding: try JSONText.encode(summary), as: UTF8.self)))])
    }
}
