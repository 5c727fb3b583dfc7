#!/bin/sh
# link.sh SWIFTC BUILD: links the program once more out of the objects of BUILD/release, as it is shipped: one static binary. Does nothing
# when it is there.
#
# A program that loads no plugins exports nothing, which saves start time and a tenth of its size. A seventh are tables for unwinding,
# which nobody reads (unwind.ld).
#
# It must run with glibc 2.34. So relocations are not packed, and hypotf of 2.35 is left out, which only an unused wrapper in Swift's
# library calls.
set -eu
swiftc=$1 build=$2
here=$(dirname "$0")
linked=$build/pgbastion.linked
[ ! -e "$linked" ] || [ -n "$(find "$build/release/pgbastion" "$0" "$here/unwind.ld" -newer "$linked")" ] || exit 0

# The objects were compiled for the shared library of Swift: they do not name what only the static one has apart.
runtime='-l_FoundationCollections -l_FoundationCShims -lswiftSynchronization'
# shellcheck disable=SC2046,SC2086 # each is a list
"$swiftc" -emit-executable -static-stdlib -use-ld=lld -module-name pgbastion -o "$linked.new" -L "$build/release" \
    "@$build/release/pgbastion.product/Objects.LinkFileList" $runtime $(pkg-config --libs openssl sqlite3 yaml-0.1) \
    -Xlinker --defsym -Xlinker main=pgbastion_main -Xlinker --gc-sections -Xlinker --no-export-dynamic -Xlinker --icf=safe \
    -Xlinker --defsym -Xlinker hypotf=0 -Xlinker --no-eh-frame-hdr -Xlinker "-T$here/unwind.ld"
mv -f "$linked.new" "$linked"
