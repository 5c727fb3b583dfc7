// Every file in runbooks/, for a machine that has only the program.
#include "CEmbedded.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const char runbooks[] = {
#embed "../../runbooks/add-node.yaml" suffix(, 12,)
#embed "../../runbooks/backup-drill.yaml" suffix(, 12,)
#embed "../../runbooks/backup-now.yaml" suffix(, 12,)
#embed "../../runbooks/blue-green-cutover.yaml" suffix(, 12,)
#embed "../../runbooks/bootstrap-first-node.yaml" suffix(, 12,)
#embed "../../runbooks/change-collation.yaml" suffix(, 12,)
#embed "../../runbooks/change-setting.yaml" suffix(, 12,)
#embed "../../runbooks/container-upgrade.yaml" suffix(, 12,)
#embed "../../runbooks/create-cluster.yaml" suffix(, 12,)
#embed "../../runbooks/diagnose-health.yaml" suffix(, 12,)
#embed "../../runbooks/diagnose-lag.yaml" suffix(, 12,)
#embed "../../runbooks/diagnose-logical-slots.yaml" suffix(, 12,)
#embed "../../runbooks/diagnose-no-leader.yaml" suffix(, 12,)
#embed "../../runbooks/diagnose-sites.yaml" suffix(, 12,)
#embed "../../runbooks/diagnose-vip.yaml" suffix(, 12,)
#embed "../../runbooks/evacuate-site.yaml" suffix(, 12,)
#embed "../../runbooks/failover.yaml" suffix(, 12,)
#embed "../../runbooks/maintenance-window.yaml" suffix(, 12,)
#embed "../../runbooks/major-upgrade.yaml" suffix(, 12,)
#embed "../../runbooks/migrate-from-patroni.yaml" suffix(, 12,)
#embed "../../runbooks/patch-and-reboot.yaml" suffix(, 12,)
#embed "../../runbooks/pitr.yaml" suffix(, 12,)
#embed "../../runbooks/post-upgrade-verify.yaml" suffix(, 12,)
#embed "../../runbooks/pre-upgrade.yaml" suffix(, 12,)
#embed "../../runbooks/primary-data-corruption.yaml" suffix(, 12,)
#embed "../../runbooks/recover-lost-quorum.yaml" suffix(, 12,)
#embed "../../runbooks/recover-lost-site.yaml" suffix(, 12,)
#embed "../../runbooks/reinit-replica.yaml" suffix(, 12,)
#embed "../../runbooks/rejoin-node.yaml" suffix(, 12,)
#embed "../../runbooks/remove-node.yaml" suffix(, 12,)
#embed "../../runbooks/reporting-replica.yaml" suffix(, 12,)
#embed "../../runbooks/resolve-split-brain.yaml" suffix(, 12,)
#embed "../../runbooks/restore-complete-loss.yaml" suffix(, 12,)
#embed "../../runbooks/restore-from-backup.yaml" suffix(, 12,)
#embed "../../runbooks/restore-point-in-time.yaml" suffix(, 12,)
#embed "../../runbooks/return-to-site.yaml" suffix(, 12,)
#embed "../../runbooks/rollback-node.yaml" suffix(, 12,)
#embed "../../runbooks/rolling-upgrade.yaml" suffix(, 12,)
#embed "../../runbooks/switchover.yaml" suffix(, 12,)
    0};

const char *pgb_runbooks(void) { return runbooks; }
