import FoundationEssentials
import LocalNode
import Runbooks

/// The shell script of one `machine.*` operation. Its text is fixed; arguments and files travel as data on standard input.
struct MachineScript {
    let kind: MachineOperations.Kind
    /// Values of the script's variables. An empty one means false, or not given.
    var variables: [String: String]
    /// A file to install, or the API token.
    var payload: Data = Data()

    package var input: Data {
        let assignments: [String] = variables.sorted { $0.key < $1.key }.map {
            "\($0.key)=$(echo '\(Data($0.value.utf8).base64EncodedString())' | base64 -d)"
        }
        let script: String = (assignments + ["perform() {", body, "}", Self.frame]).joined(separator: "\n")
        return Data((Data(script.utf8).base64EncodedString() + "\n").utf8) + payload
    }

    /// Output goes to files, so an operation finishes even if the connection is lost. The lock makes a resumed run wait for it.
    private static let frame: String = #"""
        echo \#(SSHDestinations.startMarker)
        PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin
        cd /
        work=$(mktemp -d /var/tmp/pgbastion-remote.XXXXXX) || exit
        trap 'rm -rf "$work"' EXIT
        trap 'exit 1' HUP PIPE TERM
        cat >"$work/payload" || exit
        exec 9>/run/pgbastion-remote.lock && flock -w 900 9 || exit
        configuration=/etc/pgbastion/pgbastion.yaml
        setting() { pgbastion config show --effective 2>/dev/null | sed -n "s/^$1: //p"; }
        fail() { echo "$1" >&2; exit 1; }
        found=$(setting node.name)
        [ -z "$found" ] || [ "$found" = "$node" ] || fail "this machine is node $found, not $node"
        (set -e; perform) >"$work/output" 2>"$work/errors" </dev/null
        status=$?
        cat "$work/output"
        cat "$work/errors" >&2
        exit $status
        """#

    private var body: String {
        switch kind {
        case .install: Self.install
        case .start: #"systemctl start pgbastion; [ -z "$enable" ] || systemctl enable --quiet pgbastion"#
        case .stop: Self.stop
        case .restart: "systemctl restart pgbastion"
        case .reset: Self.reset
        case .join: Self.join
        case .migrate: Self.migrate
        // Status 2: it left WAL to the primary.
        case .archive: #"\#(Self.hasData) || return 0; pgbastion archive push ${stop:+--stop} || [ $? = 2 ]"#
        case .setAside: #"\#(Self.hasData) || return 0; pgbastion postgres set-aside --yes"#
        // Status 10: the node has no cluster state, so it has no position either.
        case .report: #"[ ! -e $configuration ] || pgbastion raft recover -o json || [ $? = 10 ]"#
        }
    }

    /// Not on a witness, and not after the data were set aside.
    private static let hasData: String =
        #"{ [ -n "$found" ] || fail "no valid configuration"; [ -e "$(setting postgresql.data_dir)/PG_VERSION" ]; }"#

    private static let install: String = #"""
        echo "$sha256  $work/payload" | sha256sum --check --status || fail "the file arrived damaged"
        if [ -n "$package" ]; then
            chmod 755 "$work" && mv "$work/payload" "$work/pgbastion.deb"
            [ "$(dpkg-deb --field "$work/pgbastion.deb" Package)" = pgbastion ] || fail "the file is not a pgbastion package"
            DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --reinstall --allow-downgrades --no-remove \
                -o DPkg::Lock::Timeout=600 -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confold "$work/pgbastion.deb"
            return
        fi
        program=$(systemctl show --property=ExecStart --value pgbastion | sed -n 's/.*path=\([^ ]*\) .*/\1/p')
        [ -f "$program" ] || fail "pgbastion.service is not installed: install the package first"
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
            [ "$(setting node.name)" = "$node" ] || fail "this machine is node $(setting node.name), not $node"
        fi
        pgbastion migrate step "$step" --yes ${keep_paused:+--keep-paused}
        """#

    private static let join: String = #"""
        [ ! -e $configuration ] || return 0
        set -- --node "$node" --join "$member" --token-file -
        [ -z "$host" ] || set -- "$@" --address "$host"
        if [ -n "$backup" ] && pgbastion backup show -- "$backup" >/dev/null 2>&1; then
            set -- "$@" --from-backup "$backup"
        else
            echo "only cluster-wide settings are copied: add backup targets, hooks and pgBackRest's configuration yourself"
        fi
        pgbastion config init "$@" <"$work/payload"
        """#
}
