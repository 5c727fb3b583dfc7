#!/bin/bash
# package.sh BUILD: makes the packages of the program in BUILD, and looks at them: what is in them, what they ask for, what their scripts
# do, and what lintian says. Nothing is installed; that is `make test-deb`.
set -euo pipefail
build=$1
source=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
results=$(mktemp -d "${TMPDIR:-/tmp}/pgbastion-packages.XXXXXX")
trap 'rm -rf "$results"' EXIT
fail() { echo "✘ $1" >&2; exit 1; }

# Fast instead of small.
export LEVEL=0
"$source/packaging/deb.sh" "$build" 1.0.0+test "$results"
package=$(ls "$results"/pgbastion_1.0.0+test_*.deb)
symbols=$(ls "$results"/pgbastion-dbgsym_1.0.0+test_*.deb)

needs=$(dpkg-deb --field "$package" Depends)
for library in libc6 libstdc++6 libgcc-s1 libssl3 libpq5 libsqlite3-0 libyaml-0-2 libarchive13 postgresql-common age; do
    [[ " $needs" == *" $library"* ]] || fail "it does not depend on $library: $needs"
done

mkdir "$results/all" "$results/symbols"
dpkg-deb --raw-extract "$package" "$results/all"
dpkg-deb --raw-extract "$symbols" "$results/symbols"
for file in usr/bin/pgbastion lib/systemd/system/pgbastion.service lib/systemd/system/pgbastion-backup.timer usr/lib/sysusers.d/pgbastion.conf \
    usr/lib/tmpfiles.d/pgbastion.conf usr/share/man/man8/pgbastion.8.gz usr/share/man/man5/pgbastion.yaml.5.gz \
    usr/share/bash-completion/completions/pgbastion usr/share/zsh/vendor-completions/_pgbastion \
    usr/share/fish/vendor_completions.d/pgbastion.fish usr/share/pgbastion/pgbastion.yaml.example \
    usr/share/pgbastion/runbooks/switchover.yaml etc/needrestart/conf.d/pgbastion.conf usr/share/doc/pgbastion/copyright \
    usr/share/doc/pgbastion/docs/reference/openapi.json; do
    [ -e "$results/all/$file" ] || fail "there is no /$file in it"
done
[ "$(cat "$results/all/DEBIAN/conffiles")" = /etc/needrestart/conf.d/pgbastion.conf ] || fail "other files of its own in /etc"
grep -q '^ExecStart=/usr/bin/pgbastion serve$' "$results/all/lib/systemd/system/pgbastion.service" || fail "the unit starts something else"
! grep -q '^ExecStopPost=.*/bin/pgbastion\|@' "$results/all/lib/systemd/system/pgbastion.service" || fail "the unit replaces a file that belongs to dpkg"
! grep -rEn 'deb-systemd-invoke|invoke-rc.d|service |systemctl [a-z -]*(start|stop|kill|enable)' "$results/all/DEBIAN" |
    grep -v 'echo ' || fail "a script of the package starts or stops something"

"$source/Tests/Packages/manual.py" "$results/all/usr/share/doc/pgbastion" || fail "its manual is incomplete"
"$source/Tests/Packages/quoted.py" "$results/all" || fail "a page, runbook or message quotes a command or path that it does not have"

commit=$(cut -d ' ' -f 1 "$build/pgbastion.stamp" | head -n 1)
version=$("$results/all/usr/bin/pgbastion" version)
[[ $version == "pgbastion "*" (commit $commit, built 20"*")" ]] || fail "it says: $version; built from $commit"
newer=$(readelf --version-info "$results/all/usr/bin/pgbastion" | grep -oE 'GLIBC_(ABI\w*|2\.(3[5-9]|[4-9][0-9]))' | sort -u | xargs) || true
[ -z "$newer" ] || fail "the program needs $newer, which glibc 2.34 lacks"
identity=$(readelf -n "$results/all/usr/bin/pgbastion" | sed -n 's/.*Build ID: \(..\)\(.*\)/\1\/\2/p')
[ -e "$results/symbols/usr/lib/debug/.build-id/$identity.debug" ] || fail "the symbols are of another program than $identity"

# The man pages are looked at by tests of their own, and here by `make test-deb`: they would take half of the time.
lintian --allow-root --dont-check-part documentation/manual --fail-on error,warning "$package" || fail "lintian has something to say"
echo "ok: $version; $(du -h "$package" | cut -f 1), needs $needs"
