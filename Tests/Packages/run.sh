#!/bin/bash
# run.sh BUILD VERSION: `make test-deb`. Packages are made of the program in BUILD, and installed on machines of their own (as root).
# A Debian for them is kept in .build/debian; removing it makes the next run begin with a new one.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
build=$(realpath "$1") version=$2
roots=.build/debian packages=.build/test-packages
Tests/Packages/root.sh $roots

rm -rf $packages
mkdir -p $packages/older
export LEVEL=1
# The same program, as if it had been built on another day.
ln -s "$build/pgbastion.linked" "$build/checkouts" $packages/older/
SOURCE_DATE_EPOCH=1000000000 packaging/stamp.sh $packages/older/pgbastion.linked $packages/older/pgbastion
packaging/deb.sh $packages/older "$version" $packages
packaging/deb.sh "$build" "$version+1" $packages
packaging/tarball.sh "$build" "$version" $packages
lintian --allow-root --fail-on error,warning $packages/*"+1"_*.deb

# The machines reach each other and nobody else: what they install has to be there.
machine=$roots/machine
cp "$packages/pgbastion_$version"_*.deb $machine/root/pgbastion.deb
env --unset=TMPDIR chroot $machine /bin/bash -c '
    set -e
    apt-get update
    apt-get install --yes --download-only /root/pgbastion.deb needrestart
    cd /var/cache/apt/archives
    for version in $(apt-cache madison postgresql-15 | awk "{ print \$3 }"); do apt-get download postgresql-15=$version; done
    rm /root/pgbastion.deb' >$packages/log 2>&1 || { tail -n 20 $packages/log; exit 1; }

export PYTHONPATH=$PWD/Tests
Tests/Packages/lifecycle.py $packages $machine
Tests/Packages/first_hour.py "$packages/pgbastion_$version"_*.deb $machine
Tests/Packages/container.py "$packages/pgbastion_$version"_*.deb $roots/base
