import ClusterModel

/// Programs that the daemon runs when something becomes of this node's PostgreSQL.
extension NodeConfiguration {
    package struct Hooks: Sendable, Hashable {
        package var onStart: [String] = []
        package var onStop: [String] = []
        package var onRestart: [String] = []
        package var onReload: [String] = []
        package var onRoleChange: [String] = []
        package var beforePromotion: [String] = []
        /// Only exit status 0 of `beforePromotion` allows a promotion.
        package var isBeforePromotionRequired: Bool = false
        package var postInit: [String] = []
        package var timeLimit = Duration.seconds(30)
        package var promotionTimeLimit = Duration.seconds(5)
        package var primaryName = PrimaryName.primary

        /// What Patroni calls the primary: `master` before its version 4.
        package enum PrimaryName: String, Sendable, Hashable, CaseIterable { case primary, master }

        /// Each with the name of its key.
        package var programs: [(key: String, arguments: [String])] {
            HookAction.allCases.map { ($0.rawValue, arguments(of: $0)) }.filter { !$0.1.isEmpty }
        }

        /// Empty: nothing runs.
        package func arguments(of action: HookAction) -> [String] {
            switch action {
            case .onStart: onStart
            case .onStop: onStop
            case .onRestart: onRestart
            case .onReload: onReload
            case .onRoleChange: onRoleChange
            case .beforePromotion: beforePromotion
            case .postInit: postInit
            }
        }
    }
}

extension ConfigurationKey {
    private static let limits: ClosedRange<Duration> = .seconds(1) ... .seconds(3600)

    private static func program(
        _ name: String, _ path: any WritableKeyPath<NodeConfiguration, [String]> & Sendable, _ help: String, example: String? = nil
    ) -> ConfigurationKey {
        Self("hooks.\(name)", path, .command, help, .reload, standard: "none", example: example)
    }

    static let hookKeys: [ConfigurationKey] = [
        program(
            "on_start", \.hooks.onStart,
            "program and arguments, run when PostgreSQL was started; ACTION ROLE CLUSTER are added, as Patroni does for its callbacks"),
        program("on_stop", \.hooks.onStop, "the same, after PostgreSQL has stopped"),
        program("on_restart", \.hooks.onRestart, "the same, after a restart in the same role"),
        program("on_reload", \.hooks.onReload, "the same, after a reload of changed settings"),
        program(
            "on_role_change", \.hooks.onRoleChange, "the same, after it became the primary or a replica",
            example: "[/usr/local/bin/tell-dns, --zone, db.example.org]"),
        program(
            "before_promotion", \.hooks.beforePromotion,
            "the same, before this node is promoted; a nonzero exit status vetoes the promotion",
            example: "[/usr/local/bin/fence-old-primary]"),
        Self(
            "hooks.before_promotion_required", \.hooks.isBeforePromotionRequired, .flag,
            "true: a before_promotion that times out, is killed or cannot be started forbids the promotion as well", .reload),
        Self(
            "hooks.post_init", \.hooks.postInit, .command,
            "program and arguments, run after initdb with a connection string added; the new cluster starts only if it succeeds",
            standard: "none"),
        Self("hooks.time_limit", \.hooks.timeLimit, .duration(limits), "a hook that runs longer is terminated", .reload),
        Self(
            "hooks.promotion_time_limit", \.hooks.promotionTimeLimit, .duration(.seconds(1) ... .seconds(600)),
            "before_promotion is terminated after this time, which does not count toward failover.promote_timeout", .reload),
        Self(
            "hooks.primary_name", \.hooks.primaryName, .choice,
            "the ROLE argument for a primary; master for scripts written for Patroni before 4", .reload),
    ]
}
