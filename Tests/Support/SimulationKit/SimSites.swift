import ClusterModel
import FailoverCore

/// Where the machines of a run are, and what their files say about sites.
package struct SimSites: Sendable {
    /// By machine.
    package var names: [String?]
    package var settings = SiteSettings()
    /// Of a link between two sites, one way, in milliseconds.
    package var delay = 15.0

    package init(names: [String?]) { self.names = names }

    /// Two data sites and a witness, three sites, or any spread. The first machine is in a site that is not manual.
    init(nodes: Int, witnesses: Int, _ random: inout SimRandom) {
        let all = ["east", "west", "north"]
        let dataSites = witnesses > 0 && random.chance(0.8) ? 2 : random.int(2...3)
        let isEven = random.chance(0.7)
        names = (0..<nodes).map { index in
            if index >= nodes - witnesses { return random.chance(0.8) ? "north" : random.pick(all) }
            return all[index < 2 || isEven ? index % dataSites : random.int(0...dataSites - 1)]
        }
        if random.chance(0.05) { names[nodes - 1] = nil }
        settings.synchronous = random.pick([.remote, nil, nil, .local, .any]) ?? nil
        if random.chance(0.4) { settings.ranking = random.pick([["north", "west"], ["west"], ["east", "north"]]) }
        if random.chance(0.25) { settings.manual = random.pick([["west"], ["north"]]) }
        settings.cascade = random.chance(0.4)
        delay = random.real(1...50)
    }

    func isRemote(_ first: Int, _ second: Int) -> Bool {
        names.indices.contains(first) && names.indices.contains(second) && SitePolicy.isRemote(names[first], from: names[second])
    }
}

extension Simulation {
    package func site(of machine: SimMachine?) -> String? {
        guard let machine, let names = plan.sites?.names, names.indices.contains(machine.index) else { return nil }
        return names[machine.index]
    }

    /// Loses a site for a while, cuts the link between two in one or both directions, or slows all those links down.
    func inject(siteFault fault: SimPlan.Fault, at machine: SimMachine) {
        let site = site(of: random.chance(0.5) ? primary ?? machine : machine)
        let members = machines.filter { self.site(of: $0) == site }
        switch fault {
        case .loseSite:
            let duration = random.time(500...12_000)
            for member in members {
                member.crash()
                after(duration + random.time(0...2000)) { member.boot() }
            }
        case .cutSites:
            let other = self.site(of: random.pick(machines.filter { self.site(of: $0) != site }))
            let (outward, inward) = random.pick([(true, true), (true, false), (false, true)]) ?? (true, true)
            for (near, far) in members.flatMap({ near in machines.filter { self.site(of: $0) == other }.map { (near.index, $0.index) } }) {
                if outward { network.set(near, far, isCut: true) }
                if inward { network.set(far, near, isCut: true) }
            }
            after(random.time(500...10_000)) { [self] in if faults?.isActive == true { network.healAll() } }
        default:
            network.sites?.delay = random.real(100...700)
            after(random.time(1000...6000)) { [self] in network.sites = plan.sites }
        }
    }
}
