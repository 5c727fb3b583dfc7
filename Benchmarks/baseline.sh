#!/bin/sh
# Prints the backup script of the original operations guide, or nothing where that file is absent. The printed script takes its
# locations as arguments: DESTINATION RAFT_DIRECTORY CONFIGURATION.
set -eu
guide=$(dirname "$0")/../../shared/operations-guide.md
[ -r "$guide" ] || exit 0
awk '/^#+ Automated Backup Script/ { section = 1 }
    section && /^```/ { if (code) exit; code = 1; next }
    code { sub(/^BACKUP_ROOT=.*/, "BACKUP_ROOT=$1"); sub(/^RAFT_DIR=.*/, "RAFT_DIR=$2"); sub(/^CONFIG_FILE=.*/, "CONFIG_FILE=$3"); print }
    ' "$guide"
