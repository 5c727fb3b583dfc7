import ClusterModel

/// D48: files that are intact keep their data id and stay usable, and files that are not lose both. It looks only at the files, at every
/// instant at which a clone or rewind can be interrupted.
enum IdentityChecker {
    /// After each step, because the daemon may die between two.
    static func judge(files: SimFiles, on node: NodeName, _ sim: Simulation) {
        if files.isPresent, files.isTorn, files.marker?.isComplete != false {
            sim.violate("D48", "\(node) has torn data that counts as usable")
        }
    }

    static func judge(before earlier: SimFiles, after now: SimFiles, on node: NodeName, _ sim: Simulation) {
        guard earlier.isPresent, !earlier.isTorn, earlier.marker?.isComplete != false else { return }
        let isIntact = now.isPresent && !now.isTorn && now.generation == earlier.generation
        if isIntact, now.dataID != earlier.dataID || now.marker != earlier.marker {
            sim.violate("D48", "\(node) disowns data that is intact")
        }
        if !isIntact, now.dataID == earlier.dataID || now.marker == nil {
            sim.violate("D48", "\(node) changes data that keeps its identity")
        }
    }
}
