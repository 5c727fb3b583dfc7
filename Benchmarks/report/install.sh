#!/bin/sh
# Installs the programs that the report measures beside pgbastion, where they are missing. None of their services is started, or left
# enabled: the report runs them itself.
set -eu
# Patroni comes from PyPI, because Debian's is years old. Debian's Python is the one that user postgres can read.
here=$(dirname "$0")
environment=$here/../../.build/bench-patroni
if ! cmp -s "$here/requirements.txt" "$environment/requirements.txt"; then
    echo "bench-report: installing $(grep '^patroni==' "$here/requirements.txt")"
    (umask 022 && /usr/bin/python3 -m venv --clear "$environment" &&
        "$environment/bin/pip" install --quiet --disable-pip-version-check --requirement "$here/requirements.txt")
    cp "$here/requirements.txt" "$environment"
fi

major=$(ls /usr/lib/postgresql | sort -n | tail -1)
missing=
for package in etcd-server haproxy pgbouncer pg-auto-failover-cli "postgresql-$major-auto-failover"; do
    dpkg-query -W -f='${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || missing="$missing $package"
done
[ -n "$missing" ] || exit 0
echo "bench-report: installing$missing"
as_root=
[ "$(id -u)" = 0 ] || as_root=sudo

# Debian asks this file before it starts a service. One that is there already is left alone: it belongs to the machine.
policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ]; then
    trap '$as_root rm -f "$policy"' EXIT
    trap 'exit 130' INT TERM
    printf '#!/bin/sh\nexit 101\n' | $as_root tee "$policy" >/dev/null
    $as_root chmod 755 "$policy"
fi
$as_root apt-get update -q -o DPkg::Lock::Timeout=300
$as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
    -o DPkg::Lock::Timeout=300 -o Dpkg::Options::=--force-confold $missing

# Nor at the next start of the machine.
for package in $missing; do
    for unit in $(dpkg-query -L "$package" | sed -n 's|.*/systemd/system/\([^/@]*\.service\)$|\1|p'); do
        $as_root systemctl disable -q "$unit" 2>/dev/null || true
    done
done
