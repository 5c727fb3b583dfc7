import Runbooks

/// The shell commands of the `machine.*` operations, and those that check beforehand what each of them needs.
enum MachineCommands {
    /// nil for an operation that is a `RunNodeRequest`.
    static func body(of kind: MachineOperations.Kind) -> String? {
        switch kind {
        case .install: checkRelease + "\n" + install
        case .start: #"systemctl start pgbastion; [ -z "$enable" ] || systemctl enable --quiet pgbastion"#
        case .stop: stop
        case .restart: "systemctl restart pgbastion"
        case .reset: reset
        case .migrate: migrate
        // Status 2: it left WAL to the primary.
        case .archive: #"\#(hasData) || return 0; pgbastion archive push ${stop:+--stop} || [ $? = 2 ]"#
        case .setAside: #"\#(hasData) || return 0; pgbastion postgres set-aside --yes"#
        // Status 10: the node has no cluster state, so it has no position either.
        case .report: #"[ ! -e $configuration ] || pgbastion raft recover -o json || [ $? = 10 ]"#
        case .check: check
        // A daemon that the command starts must not inherit the lock. DPKG_FORCE replaces dpkg's defaults, so it repeats them.
        case .run: #"DEBIAN_FRONTEND=noninteractive DPKG_FORCE=security-mac,downgrade,confold sh -ec "$command" 9>&-"#
        // It leaves no status: only the next boot proves its success.
        case .reboot: "systemctl reboot; exit 129"
        case .join, .context, .kit: nil
        }
    }

    static func needs(of kind: MachineOperations.Kind) -> String {
        switch kind {
        case .install: checkRelease
        case .check: check
        case .stop: hasSystemd
        case .start, .restart: hasSystemd + "\n" + hasProgram
        case .run: #"sh -nc "$command""#
        case .reboot: #"systemctl is-enabled --quiet pgbastion || fail "pgbastion.service would not start at boot: enable it""#
        case .reset, .migrate, .archive, .setAside, .report, .join, .context, .kit: hasProgram
        }
    }

    private static let hasSystemd: String = #"command -v systemctl >/dev/null || fail "this machine has no systemd""#
    private static let hasProgram: String = #"command -v pgbastion >/dev/null || fail "pgbastion is not installed""#
    /// Not on a witness, and not after the data were set aside.
    private static let hasData: String =
        #"{ [ -n "$found" ] || fail "no valid configuration"; [ -e "$(setting postgresql.data_dir)/PG_VERSION" ]; }"#

    private static let check: String = #"""
        if [ -n "$empty" ]; then
            for path in $configuration /var/lib/pgbastion/raft/* /var/lib/postgresql/*/*/PG_VERSION; do
                [ ! -e "$path" ] || fail "this machine is not empty: it has $path"
            done
        fi
        printf '%s\n' "$locations" | while read -r path; do
            case $path in /*) [ -d "$(dirname "$path")" ] || fail "there is no directory $(dirname "$path")" ;; esac
        done
        """#

    /// Limit: the package, the unpacked program, and the installed one beside the old need about four times the program's size.
    /// Status 78 is that of an invalid configuration. If the scratch directory is mounted `noexec`, a copy is run.
    private static let checkRelease: String = #"""
        echo "$sha256  $work/payload" | sha256sum --check --status || fail "the file arrived damaged"
        for place in /var/tmp /usr/bin; do
            [ "$(df -Pm $place | awk 'NR == 2 { print $4 }')" -ge 200 ] || fail "$place has less than 200 MiB free"
        done
        apt="apt-get install -y -qq --no-remove -o DPkg::Lock::Timeout=600 -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confold"
        export DEBIAN_FRONTEND=noninteractive
        if [ -n "$package" ]; then
            chmod 755 "$work" && mv "$work/payload" "$work/pgbastion.deb"
            [ "$(dpkg-deb --field "$work/pgbastion.deb" Package)" = pgbastion ] || fail "the file is not a pgbastion package"
            set -- --reinstall --allow-downgrades "$work/pgbastion.deb"
            if [ -n "$initial" ]; then
                [ -z "$found" ] || set --
                command -v pgbackrest >/dev/null || set -- "$@" pgbackrest
                ls /usr/lib/postgresql/*/bin/postgres >/dev/null 2>&1 || set -- "$@" postgresql
            fi
            $apt --simulate "$@" >/dev/null 2>&1 || { apt-get update -qq || true; $apt --simulate "$@" >/dev/null; }
            dpkg-deb --fsys-tarfile "$work/pgbastion.deb" | tar -xO ./usr/bin/pgbastion >"$work/payload"
        else
            [ -z "$initial" ] || fail "the first installation needs the Debian package"
            program=$(systemctl show --property=ExecStart --value pgbastion | sed -n 's/.*path=\([^ ]*\) .*/\1/p')
            [ -f "$program" ] || fail "pgbastion.service is not installed: install the package first"
        fi
        chmod 755 "$work/payload"
        if [ -e $configuration ] && [ -z "$initial" ]; then
            trial=$work/payload verdict=0
            [ -x "$trial" ] || { trial=$(mktemp -p /usr/bin .pgbastion-trial.XXXXXX); install -m 0700 "$work/payload" "$trial"; }
            "$trial" config validate $configuration >"$work/errors" 2>&1 || verdict=$?
            [ "$trial" = "$work/payload" ] || rm -f "$trial"
            [ $verdict != 78 ] || fail "that version refuses $configuration: $(cat "$work/errors")"
            [ $verdict = 0 ] || fail "the program does not run on this machine (status $verdict): $(cat "$work/errors")"
        fi
        """#

    private static let install: String = #"""
        if [ -n "$package" ]; then
            $apt "$@"
            return
        fi
        if ! cmp -s "$work/payload" "$program"; then
            install -m 0755 "$work/payload" "$program.new"
            "$program.new" version >/dev/null || { rm -f "$program.new"; fail "the program does not run on this machine"; }
            cp -p "$program" "$program.backup"
            sync "$program.new" "$program.backup"
            mv -f "$program.new" "$program"
            sync "$(dirname "$program")"
        fi
        echo "$program has SHA-256 $sha256"
        """#

    /// The guard holds its lock until PostgreSQL has stopped.
    private static let stop: String = #"""
        systemctl stop pgbastion
        [ -z "$disable" ] || systemctl disable --quiet pgbastion
        lock=$(setting node.state_dir)/guard/LOCK
        if [ -n "$postgres" ] && [ -e "$lock" ] && ! flock -n "$lock" true; then
            for process in $(find /proc/[0-9]*/fd -lname "$lock" 2>/dev/null | cut -d/ -f3); do kill -TERM "$process" || true; done
            flock -w 300 "$lock" true || fail "PostgreSQL did not stop within 5 minutes"
        fi
        """#

    private static let reset: String = #"""
        [ -e $configuration ] || return 0
        if [ -n "$unless_member" ] && pgbastion node reset --dry-run -o json 2>&1 | grep -q '"still_voter"'; then
            echo "$node has already joined"
        else
            pgbastion node reset --confirm "$node" --quiet
        fi
        """#

    /// Status 2: there are unsupported keys, which were accepted.
    private static let migrate: String = #"""
        if [ "$step" = check ] && [ ! -e $configuration ]; then
            pgbastion migrate patroni --write --token-file - ${accept_unsupported:+--accept-unsupported} <"$work/payload" >/dev/null ||
                [ $? = 2 ]
            read_settings
            [ "$(setting node.name)" = "$node" ] || fail "this machine is node $(setting node.name), not $node"
        fi
        [ "$step" != roll-back ] || [ -e $configuration ] || return 0
        pgbastion migrate step "$step" --yes ${keep_paused:+--keep-paused}
        """#
}
