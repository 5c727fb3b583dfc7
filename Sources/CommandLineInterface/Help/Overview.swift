/// The top-level help: one screen of common commands. `help --all` lists the rest.
enum Overview {
    typealias Row = (command: String, meaning: String)

    static let sections: [(title: String, rows: [Row])] = [
        (
            "GET STARTED",
            [
                ("sandbox demo", "show a failover on a disposable local cluster"),
                ("config init --bootstrap", "configure the first node; use --join HOST on the others"),
                ("serve", "run the daemon in the foreground"),
            ]
        ),
        (
            "INSPECT",
            [
                ("status", "primary, replicas, Raft leader and problems"),
                ("lag", "replication lag of every replica"),
                ("doctor", "run all diagnostic checks and suggest fixes"),
                ("explain", "the reasons for the last failover decision"),
                ("logs", "log lines of one node or of all"),
            ]
        ),
        (
            "OPERATE",
            [
                ("switchover --to node2", "planned change of primary, without data loss"),
                ("failover --to node2", "fence a failed primary and promote a replica"),
                ("pause --for 2h", "suspend automatic failover"),
                ("resume", "enable automatic failover again"),
                ("node restart node2", "restart PostgreSQL on a node"),
                ("pgconfig set work_mem=8MB", "change a PostgreSQL setting on every node"),
                ("peer remove node3", "remove a node from the cluster"),
                ("runbook list", "the shipped procedures"),
            ]
        ),
        (
            "BACK UP AND RECOVER",
            [
                ("backup", "store a verified backup of the cluster state"),
                ("backup setup", "set pgBackRest up to protect the table data"),
                ("backup drill", "test a restore without changing this node"),
                ("restore latest --bootstrap", "restore a lost cluster from a backup"),
                ("node rejoin node3", "bring a lost node back into the cluster"),
            ]
        ),
    ]

    static var text: String {
        let width = sections.flatMap(\.rows).map(\.command.count).max() ?? 0
        let lists = sections.map { title, rows in
            "\(title):\n" + HelpText.indented(rows.map { HelpText.pad($0.command, width) + "  " + $0.meaning })
        }
        let more = """
            'pgbastion help --all' lists every command; 'pgbastion <command> --help' describes one.
            'pgbastion help <topic>' explains \(HelpTopic.allCases.map(\.rawValue).joined(separator: ", ")).
            Options go after the command words.
            """
        return (HelpText.heading + lists + [more]).joined(separator: "\n\n")
    }
}
