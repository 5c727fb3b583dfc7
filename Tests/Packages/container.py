#!/usr/bin/env python3
"""container.py PACKAGE BASE: builds packaging/Dockerfile and runs what docs/container.md says, without a container engine (as root).

BASE takes the place of the image the recipe begins with, and PACKAGE that of the recipe's first stage, which makes it with `make deb`. The
container is started as an engine would start it: its file system, its processes and its network are its own, with the entry point, user,
volume, health check and stop signal of the image.
"""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True
from Lab import expect, wait
from Lab.commands import run
from Lab.namespaces import inside

SOURCE = os.path.abspath(os.path.join(os.path.dirname(__file__), "../.."))
ADDRESS = "10.0.1.1"


class Images:
    def __init__(self, directory):
        # What is mounted goes with the command.
        self.command = ["unshare", "--mount", "buildah", "--root", f"{directory}/images", "--runroot", f"{directory}/run"]

    def __call__(self, *words, within=600):
        return run(*self.command, *words, timeout=within).strip()

    def build(self, package, base, directory):
        scratch = self("from", "--pull-never", "scratch")
        self("copy", "--quiet", scratch, base, "/")
        self("commit", "--quiet", "--rm", scratch, "debian:bookworm-slim")
        os.makedirs(f"{directory}/first/packages")
        shutil.copy(package, f"{directory}/first/packages/")
        self("bud", "--isolation", "chroot", "--pull=never", "--format", "docker", "--build-context", f"build={directory}/first",
             "--file", f"{SOURCE}/packaging/Dockerfile", "--tag", "pgbastion:test", f"{directory}/first")

    def tree(self):
        """A container's file system."""
        return self("mount", self("from", "--pull-never", "pgbastion:test"))

    @property
    def settings(self):
        return json.loads(self("inspect", "--type", "image", "pgbastion:test"))["Docker"]["config"]


class Container:
    def __init__(self, tree, settings):
        self.tree, self.settings, self.engine = tree, settings, None

    def start(self, log):
        # The user of the image, as numbers: `setpriv` starts the entry point, which is process 1.
        self.engine = subprocess.Popen(
            ["unshare", "--pid", "--fork", "--kill-child", "--mount", "--uts", f"--root={self.tree}", "--mount-proc",
             "setpriv", f"--reuid={self.settings['User']}", f"--regid={self.settings['User']}", "--init-groups",
             *self.settings["Entrypoint"], *self.settings["Cmd"]],
            stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=self.environment, start_new_session=True)

    @property
    def environment(self):
        usual = {"HOME": "/", "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
        return usual | dict(pair.split("=", 1) for pair in self.settings.get("Env") or [])

    @property
    def first(self):
        """The container's process 1."""
        expect(self.engine.poll() is None, f"the container ended with {self.engine.returncode}")
        with open(f"/proc/{self.engine.pid}/task/{self.engine.pid}/children") as file:
            return int((file.read().split() or ["0"])[0])

    def do(self, command, within=60):
        """`docker exec`: the exit status and what it said."""
        done = subprocess.run(
            ["nsenter", f"--target={self.first}", "--mount", "--pid", "--uts", "--root", "--wd", "setpriv", f"--reuid={self.settings['User']}",
             f"--regid={self.settings['User']}", "--init-groups", "/bin/sh", "-c", command],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=within, text=True, env=self.environment)
        return done.returncode, done.stdout

    def is_healthy(self):
        kind, command = self.settings["Healthcheck"]["Test"]
        return kind == "CMD-SHELL" and self.first and self.do(command)[0] == 0

    def sql(self, text):
        status, answer = self.do(f'psql --no-psqlrc --tuples-only --no-align --host=/var/run/postgresql --port=5434 --command="{text}"')
        expect(status == 0, f"SQL in the container: {answer}")
        return answer.strip()

    def stop(self):
        """`docker stop`: the signal of the image to process 1, and 60 s of patience."""
        everybody = subprocess.run(["ps", "-o", "pid=", "--ppid", str(self.first)], stdout=subprocess.PIPE, text=True).stdout.split()
        os.kill(self.first, getattr(signal, self.settings["StopSignal"]))
        self.engine.wait(60)
        expect(everybody and not any(os.path.exists(f"/proc/{process}") for process in everybody), "processes outlived the container")


def configuration():
    with open(f"{SOURCE}/docs/container.md") as page:
        return re.search(r"```yaml\n(.*?)```", page.read(), re.DOTALL).group(1)


def test(images, directory):
    run("ip", "link", "set", "lo", "up")
    run("ip", "address", "add", f"{ADDRESS}/32", "dev", "lo")
    settings = images.settings
    print(f"the image is built: {settings['Entrypoint'] + settings['Cmd']} as {settings['User']}")
    expect(list(settings["Volumes"]) == ["/var/lib/pgbastion"], f"the volumes are {settings['Volumes']}")
    del images.command[:2]
    tree = images.tree()
    run("mount", "--bind", "/dev", f"{tree}/dev")
    run("mount", "-t", "tmpfs", "-o", "mode=1777", "shm", f"{tree}/dev/shm")
    with open(f"{tree}/etc/pgbastion/pgbastion.yaml", "w") as file:
        file.write(configuration())
    with open(f"{tree}/etc/pgbastion/token", "w") as file:
        file.write("a-token-for-the-test\n")
    run("chroot", tree, "chgrp", "postgres", "/etc/pgbastion/pgbastion.yaml", "/etc/pgbastion/token")
    for name in ("pgbastion.yaml", "token"):
        os.chmod(f"{tree}/etc/pgbastion/{name}", 0o640)
    container = Container(tree, settings)
    log_path = f"{directory}/log"
    try:
        with open(log_path, "w") as log:
            container.start(log)
            wait("a healthy container", 60, container.is_healthy)
            container.sql("CREATE TABLE kept AS SELECT 7 AS number; CREATE UNLOGGED TABLE carts AS SELECT 8 AS number")
            wait("the unlogged table is noticed", 30, lambda: "carts" in container.do("pgbastion node fence node1 --dry-run")[1])
            container.stop()
            print("it served, reported its health, and ended with its first process")
            container.start(log)
            wait("a healthy container again", 60, container.is_healthy)
            found = container.sql("SELECT number FROM kept")
            expect(found == "7", f"the data are gone: {found}")
            expect(container.sql("SELECT number FROM carts") == "8", "the unlogged table is empty")
            container.stop()
    except BaseException:
        with open(log_path) as log:
            print("".join(log.readlines()[-40:]), file=sys.stderr)
        raise
    print("ok: the container")
    return 0


def main(package, base):
    directory = tempfile.mkdtemp(prefix="pgbastion-image-")
    try:
        images = Images(directory)
        images.build(package, base, directory)
        return inside(lambda: test(images, directory))
    finally:
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    if len(sys.argv) != 3 or os.geteuid() != 0:
        raise SystemExit(__doc__)
    sys.exit(main(*map(os.path.abspath, sys.argv[1:])))
