"""Backups leave the cluster: SFTP, S3, encryption, every node, cron, and no secrets."""

import json
import shutil
from pathlib import Path

import pytest
from Lab import SOURCE, expect, wait
from Lab.commands import run
from Lab.marks import needs, short

pytestmark = pytest.mark.recovery
CONFIGURATION = "/etc/pgbastion/pgbastion.yaml"
KEEP_TWO = {f"backup.retention.keep_{span}": "0" for span in ("hourly", "daily", "weekly", "monthly")} | {
    "backup.retention.keep_last": "2",
    "backup.retention.keep_within": "0s",
    "backup.retention.min_redundancy": "2",
}
AWS = "export AWS_ACCESS_KEY_ID=labuser AWS_SECRET_ACCESS_KEY=HUSH-dummy AWS_EC2_METADATA_DISABLED=true; "


def data(machine, command):
    return json.loads(machine.run(f"{command} -o json 2>/dev/null"))["data"]


def ids(machine, command):
    return [row["id"] for row in data(machine, command)["backups"]]


def fails(machine, command, status, text=""):
    output = machine.run(command, check=False)
    expect(output.status == status and text in output, f"{command}: expected status {status} and {text!r}, got {output.status}: {output}")
    return output


def sftp_server(lab, node):
    vault = lab.machine("vault")
    lab.enable_ssh(node, vault)
    for machine in (node, vault):
        machine.run("ssh-keyscan vault >.ssh/known_hosts")
    return vault


MINIO = Path(shutil.which("minio") or SOURCE / ".build/minio/bin/minio")


def download_minio():
    if not MINIO.exists():
        run("micromamba", "create", "-qy", "-p", MINIO.parents[1], "--override-channels", "-c", "conda-forge", "minio-server", timeout=900)


def s3_server(lab, tls=False):
    """MinIO with the bucket `backups`."""
    vault = lab.machine("vault")
    shutil.copy(MINIO, vault.path("/usr/local/bin/minio"))
    if tls:
        vault.run(
            "mkdir -p /root/.minio/certs && cd /root/.minio/certs && openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=vault"
            " -addext subjectAltName=DNS:vault -keyout private.key -out public.crt"
        )
    curl = "curl -sf --cacert /root/.minio/certs/public.crt https" if tls else "curl -sf http"
    vault.run(
        "mkdir -p /srv/s3/backups; systemd-run -E HOME=/root -E MINIO_ROOT_USER=labuser -E MINIO_ROOT_PASSWORD=HUSH-dummy"
        " -E MINIO_UPDATE=off -E MINIO_BROWSER=off -E MINIO_CI_CD=on minio server /srv/s3"
    )
    wait("MinIO is ready", 60, lambda: vault.run(f"{curl}://vault:9000/minio/health/cluster", check=False).status == 0)
    return vault


@short
def test_sftp_copies_are_retained_and_readable_without_configuration(lab):
    (node,) = lab.cluster(1, settings=KEEP_TWO | {"backup.copy_to": "root@vault:/srv/pg"})
    vault = sftp_server(lab, node)
    vault.write("/srv/pg/other.tar.gz", "another program's", must_survive=True)
    made = [data(node, f"pgbastion backup {options}")["id"] for options in ("--keep", "", "", "")]
    kept = [made[3], made[2], made[0]]
    expect(ids(vault, "pgbastion backup list --dir sftp://root@vault:22/srv/pg") == kept, "retention kept other archives")
    vault.run("pgbastion backup verify --all --dir /srv/pg && cd /srv/pg && sha256sum -c *.sha256")
    node.run("rm -r /backup/pgbastion")
    expect(made[3] in node.run("pgbastion restore latest --to /root/unpacked"), "latest is not the newest off-site archive")


def test_sftp_failures_are_reported_and_delete_nothing(lab):
    (node,) = lab.cluster(1, settings=KEEP_TWO)
    node.run("pgbastion pgconfig set cluster.data_backups=external --yes")
    vault = sftp_server(lab, node)
    remote = "--dir root@vault:pg"
    made = [data(node, f"pgbastion backup {remote} --no-prune")["id"] for _ in range(3)]
    vault.run(f"printf XXXX | dd of=pg/main-{made[2]}.tar.gz bs=1 seek=900 conv=notrunc; rm pg/*{made[0]}*.json")
    fails(node, f"pgbastion backup prune --yes {remote}", 9, "deleted nothing")
    fails(node, f"pgbastion backup drill {remote}", 9)
    expect(made[1] in node.run(f"pgbastion backup drill latest-verified {remote}"), "the damaged archive was not skipped")
    fails(node, f"pgbastion backup verify --all --quarantine {remote}", 9)
    node.run("rclone config create safe sftp host=vault user=root key_file=/root/.ssh/id_ed25519")
    expect(ids(node, "pgbastion backup list --dir safe:pg") == [made[1], made[0]], "a configured remote lists other archives")
    fails(node, "pgbastion backup show safe:pg/missing.tar.gz", 10)
    fails(node, "pgbastion backup --dir undefined:pg", 74, "USER@undefined")
    vault.run("mkdir full; mount -t tmpfs -o size=4k none full; echo >full/filler")
    fails(node, "pgbastion backup --dir root@vault:full", 74)
    expect(ids(node, "pgbastion backup list --dir root@vault:full") == [], "a failed upload is listed")
    node.run(": >.ssh/known_hosts")
    fails(node, "pgbastion backup -q --copy-to root@vault:pg", 7, "ssh-keyscan")
    expect("copies failed" in node.run("pgbastion doctor backup", check=False), "doctor does not report the failed copy")
    for command in ("backup --copy-to", "backup list --dir", "backup drill --temp", "restore latest --to", "support-bundle --out"):
        fails(node, f"pgbastion {command} gs://bucket/pg", 64)
    expect(":" not in node.run("ls /root") and "pgbastion-backup" not in node.run("ls /tmp"), "a directory was left behind")


@needs(download_minio)
def test_encrypted_s3_backups_need_the_private_key_only_to_be_opened(lab):
    vault = s3_server(lab)
    url = f"s3://backups/pg?endpoint=http://{vault.address}:9000"
    public_key = vault.run("age-keygen -o key 2>/dev/null; age-keygen -y key").strip()
    (node,) = lab.cluster(1, settings=KEEP_TWO | {"backup.copy_to": url, "backup.encrypt_to": public_key})
    made = [data(node, AWS + "pgbastion backup")["id"] for _ in range(3)]
    expect(ids(vault, AWS + f"pgbastion backup list --dir '{url}'") == [made[2], made[1]], "retention kept other archives")
    results = data(node, AWS + "pgbastion backup verify --all")["results"]
    expect([(row["level"], row["result"]) for row in results] == [("quick", "passed")] * 4, f"verify: {results}")
    fails(vault, AWS + f"pgbastion restore latest --dir '{url}' --to unpacked", 3, "--identity")
    vault.run(AWS + f"pgbastion restore latest --dir '{url}' --identity key --to unpacked")
    address = data(vault, AWS + f"pgbastion backup show latest --dir '{url}'")["archive"]["path"]
    vault.run(AWS + f"pgbastion backup drill '{address}' --identity key")
    node.run(AWS + "pgbastion backup -q --dir - >/store/stream")
    vault.run("set -o pipefail; age -d -i key /store/stream | tar -tz && pgbastion backup show - --identity key </store/stream")
    node.write("/root/.aws/credentials", "[default]\naws_access_key_id = labuser\naws_secret_access_key = HUSH-dummy\n")
    node.run("systemctl set-environment AWS_EC2_METADATA_DISABLED=true && systemctl start pgbastion-backup.service")
    output = fails(node, AWS + "AWS_SECRET_ACCESS_KEY=HUSH-wrong pgbastion backup", 7, "403")
    expect("HUSH" not in output, "the error contains the key")
    fails(node, AWS + f"pgbastion backup --dir '{url.replace('backups', 'typo')}'", 74, "NoSuchBucket")


def test_scheduled_backups_survive_an_election_and_fail_without_quorum(lab):
    nodes = lab.cluster(3)
    nodes[0].run("pgbastion pgconfig set cluster.data_backups=external --yes")
    rows = data(nodes[1], "pgbastion backup --all-nodes --label reason=test --retention 7d")["nodes"]
    for node, row in zip(nodes, rows, strict=True):
        shown = data(node, "pgbastion backup show latest")
        expect((shown["id"], shown["source"]["node"], shown["labels"]) == (row["id"], node.name, {"reason": "test"}), str(shown))
    expect("made on node3" in nodes[0].run("pgbastion backup list"), "the node with the newest backup is not named")
    expect(nodes[0].run("/usr/local/bin/pgbastion-backup.sh -q") == "", "a quiet success prints something")
    leader = lab[data(nodes[0], "pgbastion raft status")["leader_id"]]
    first, second = (node for node in nodes if node is not leader)
    leader.power_off()
    results = [data(node, "pgbastion backup --if-leader") for node in (first, second)]
    expect(sum(result["verified"] for result in results) == 1, f"not exactly one backup during the election: {results}")
    fails(first, "pgbastion backup -q --all-nodes", 7, leader.name)
    leader.power_on()
    lab.wait_healthy(nodes)
    leader = lab[data(first, "pgbastion raft status")["leader_id"]]
    first, second = (node for node in nodes if node is not leader)
    leader.power_off()
    first.run("pgbastion backup -q")
    second.power_off()
    fails(first, "pgbastion backup -q --if-leader", 5, "--stale")


def test_no_secret_leaves_a_node(lab):
    (node,) = lab.cluster(1)
    node.run("pgbastion pgconfig set cluster.data_backups=external --yes")
    node.run(f"echo 'hooks: {{on_reload: [/bin/true, --password, HUSH1]}} # token: HUSH2' >>{CONFIGURATION}; pgbastion config reload --yes")
    node.write("/etc/pgbastion/runbooks.d/site.yaml", "steps:\n  - exec: [curl, -u, 'me:HUSH3']\n")
    change = "pgbastion pgconfig set --override pgconfig.allowed --confirm main"
    node.run(f"{change} app.jwt_secret=HUSH4 'archive_command=AWS_SECRET_ACCESS_KEY=HUSH5 true' --reason password=HUSH6")
    output = node.run(f"""set -e; pgbastion backup -q --dir - | tar -xzO; pgbastion support-bundle --out b.tar.gz; tar -xzOf b.tar.gz
        pgbastion config show; pgbastion pgconfig get; pgbastion pgconfig unset app.jwt_secret --dry-run
        curl -sf --unix-socket /run/pgbastion/api.sock http://localhost/cluster/postgresql
        {change} 'app.jwt_secret=!redacted'""", log=False)
    expect("HUSH" not in output, f"a secret is in: {[part[-80:] for part in output.split('HUSH')[:-1]]}")
    expect(node.sql("SHOW app.jwt_secret").strip() == "HUSH4", "writing back a redacted value changed the secret")
    fails(node, f"{change} 'archive_command=PGPASSWORD=!redacted true'", 65)
    expect("hooks.on_reload" in node.run("pgbastion backup -q"), "-q hides what the backup lacks")
    redacted = {row["path"] for row in data(node, "pgbastion backup show latest")["secrets"]["redacted"]}
    expect(redacted == {"hooks.on_reload", "runbooks.site", "pgconfig.app.jwt_secret", "pgconfig.archive_command"}, f"listed: {redacted}")


def test_a_single_node_never_fails_at_random_and_a_full_disk_always_fails(lab):
    (node,) = lab.cluster(1)
    node.run("for i in $(seq 100); do pgbastion backup -q --leader-wait 0s --dir - >/dev/null || exit; done", timeout=300)
    for command in ("backup --dir -", "state export -o json"):
        fails(node, f"pgbastion {command} >/dev/full", 74, "standard output")
