#!/bin/sh
# install-files.sh BUILD PREFIX [DESTDIR]: `make install`, from the root of the source tree. The program that was there stays as pgbastion.backup.
set -eu
build=$1 prefix=$2 root=${3:-}$2

# put MODE SOURCE TARGET, where @PREFIX@ in a template is replaced
put() {
    case $2 in
    *.in) sed "s|@PREFIX@|$prefix|g" "$2" | install -D -m "$1" /dev/stdin "$root/$3" ;;
    *) install -D -m "$1" "$2" "$root/$3" ;;
    esac
}

generated=$(mktemp -d)
trap 'rm -rf "$generated"' EXIT
for form in man openapi; do "$build/pgbastion" docs "$form" --out "$generated" >/dev/null; done

[ ! -e "$root/bin/pgbastion" ] || cp -p "$root/bin/pgbastion" "$root/bin/pgbastion.backup"
put 0644 "$build/pgbastion.debug" bin/.debug/pgbastion.debug
put 0755 "$build/pgbastion" bin/pgbastion.new
mv -f "$root/bin/pgbastion.new" "$root/bin/pgbastion"
put 0755 packaging/pgbastion-backup.sh.in bin/pgbastion-backup.sh
for file in packaging/*.service.in packaging/*.timer; do put 0644 "$file" "lib/systemd/system/$(basename "$file" .in)"; done
put 0644 packaging/pgbastion.sysusers lib/sysusers.d/pgbastion.conf
for file in pgbastion-backup.cron.in needrestart.conf pgbastion.yaml.example; do put 0644 "packaging/$file" "share/pgbastion/${file%.in}"; done
install -D -m 0644 -t "$root/share/pgbastion/runbooks" runbooks/*.yaml
packaging/manual.sh "$root/share/doc/pgbastion"
for section in 5 7 8; do install -D -m 0644 -t "$root/share/man/man$section" "$generated"/*."$section"; done
put 0644 "$generated/openapi.json" share/doc/pgbastion/docs/reference/openapi.json
put 0644 completions/pgbastion.bash share/bash-completion/completions/pgbastion
put 0644 completions/_pgbastion share/zsh/site-functions/_pgbastion
put 0644 completions/pgbastion.fish share/fish/vendor_completions.d/pgbastion.fish
[ -n "${3:-}" ] || sh packaging/post-install.sh
