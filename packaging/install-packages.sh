#!/bin/sh
# install-packages.sh PACKAGE...: installs the Debian packages that are missing; silent if none is.
# Debian would create a cluster on port 5432 and start the servers that only the tests need. No cluster, service or cron job is left.
set -eu
missing=""
for package in "$@"; do
    dpkg-query -W -f='${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || missing="$missing $package"
done
[ -n "$missing" ] || exit 0
[ "$(id -u)" = 0 ] || exec sudo "$0" "$@"

echo "setup: installing$missing"
if ! grep -qs '^create_main_cluster *= *false' /etc/postgresql-common/createcluster.conf; then
    mkdir -p /etc/postgresql-common
    echo 'create_main_cluster = false' >>/etc/postgresql-common/createcluster.conf
fi
status=0
apt-get update -q
# shellcheck disable=SC2086 # A list of words.
DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends -o Dpkg::Options::=--force-confold $missing || status=$?
for package in $missing; do
    case $package in
    barman) rm -f /etc/cron.d/barman ;;
    prometheus | openssh-server | pgbouncer | patroni | etcd-server | haproxy)
        service=${package%-server}
        [ ! -d /run/systemd/system ] || systemctl disable -q --now "${service#open}" || true
        ;;
    esac
done
exit "$status"
