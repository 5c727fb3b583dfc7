"""Read-only root file systems, on top of which each machine has its own disk."""

import os
import re
import shutil
import stat
from contextlib import contextmanager
from pathlib import Path

from .commands import SOURCE, run

ENVIRONMENT = {
    "HOME": "/root",
    "USER": "root",
    "LANG": "C.UTF-8",
    "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    "TERM": "dumb",
    "PAGER": "cat",
    "NO_COLOR": "1",
    "DEBIAN_FRONTEND": "noninteractive",
}
# Directories of this system that a machine sees empty: its data, its clusters, and whatever it starts at boot.
EMPTIED = (
    "*", "var/*", "var/lib/*", "var/log/*", "var/spool/*", "usr/local/*", "etc/pgbastion", "etc/postgresql", "etc/barman.d",
    "etc/systemd/system", "usr/lib/systemd/system/*.wants", "usr/lib/systemd/system-generators",
)  # fmt: skip
KEPT = ("/usr", "/etc", "/var", "/var/lib", "/var/log", "/var/spool", "/var/lib/dpkg")
SETUP = """
: >/etc/fstab
rm -f /etc/resolv.conf /usr/lib/tmpfiles.d/systemd-nologin.conf
systemctl --root=/ add-wants sysinit.target systemd-journald.service systemd-tmpfiles-setup.service
systemctl --root=/ set-default multi-user.target
printf '[Journal]\nStorage=volatile\nRateLimitBurst=0\nRuntimeMaxFileSize=4M\n' >/etc/systemd/journald.conf
"""


def mount_overlay(layers: list[Path], directory: Path) -> None:
    """Mounts `layers` at directory/tree; what is written there goes to directory/changes."""
    for part in ("changes", "work", "tree"):
        (directory / part).mkdir(exist_ok=True)
    # Without xino a directory changes its inode number, which pgbastion takes for a replaced data directory.
    options = f"lowerdir={':'.join(map(str, layers))},upperdir={directory}/changes,workdir={directory}/work,redirect_dir=on,xino=on"
    run("mount", "-t", "overlay", "-o", options, "overlay", directory / "tree")


def with_package(directory: Path, package: Path) -> list[Path]:
    """The layers of this system with the Debian package installed."""
    with _copy_of_this_system(directory) as tree:
        shutil.copy(package, tree / "root/pgbastion.deb")
        run("chroot", tree, "dpkg", "--install", "--no-triggers", "/root/pgbastion.deb", environment=ENVIRONMENT)
        _copy_libraries(tree / "usr/bin/pgbastion", tree)
    return [directory / "changes", Path("/")]


def with_program(directory: Path, program: Path) -> list[Path]:
    """The layers of this system with the program, its unit and its users as `make install` leaves them, in /usr/local."""
    with _copy_of_this_system(directory) as tree:
        run("install", "-D", program, tree / "usr/local/bin/pgbastion")
        unit = tree / "usr/local/lib/systemd/system/pgbastion.service"
        unit.parent.mkdir(parents=True)
        unit.write_text((SOURCE / "packaging/pgbastion.service.in").read_text().replace("@PREFIX@", "/usr/local"))
        shutil.copytree(SOURCE / "packaging", tree / "tmp/packaging")
        run("chroot", tree, "sh", "-ec", "sh /tmp/packaging/post-install.sh; rm -r /tmp/packaging", environment=ENVIRONMENT)
        _copy_libraries(program, tree)
    return [directory / "changes", Path("/")]


@contextmanager
def _copy_of_this_system(directory: Path):
    directory.mkdir(exist_ok=True)
    run("mount", "-t", "tmpfs", "-o", "mode=755", "image", directory)
    for pattern in EMPTIED:
        for path in Path("/").glob(pattern):
            if path.is_dir() and not path.is_symlink() and str(path) not in KEPT:
                empty, original = directory / "changes" / path.relative_to("/"), path.stat()
                empty.mkdir(parents=True)
                os.chown(empty, original.st_uid, original.st_gid)
                empty.chmod(original.st_mode)
                os.setxattr(empty, "trusted.overlay.opaque", b"y")
    mount_overlay([Path("/")], directory)
    tree = directory / "tree"
    os.mknod(tree / "dev/null", stat.S_IFCHR | 0o666, os.makedev(1, 3))
    run("mount", "-t", "proc", "proc", tree / "proc")
    run("chroot", tree, "sh", "-ec", SETUP, environment=ENVIRONMENT)
    yield tree
    run("umount", "--recursive", tree)


def _copy_libraries(program: Path, tree: Path) -> None:
    """A debug build links to the toolchain's libraries, which may be in a directory that was emptied."""
    for library in re.findall(r"=> /(\S+)", run("ldd", program)):
        if not os.path.lexists(tree / library):
            run("install", "-D", f"/{library}", tree / library)
