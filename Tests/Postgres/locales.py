"""Locales that exist only in a loopback lab's mount namespace."""

import shutil

from Lab.commands import run

# Russian translates the names of the severities too.
TRANSLATED = "lc_messages = 'ru_RU.UTF-8'\nlogging_collector = on\n"


def install_russian(lab):
    with lab.as_root():
        own = lab.directory / "locale"
        shutil.copytree("/usr/lib/locale/C.utf8", own / "C.utf8")
        run("localedef", "-i", "ru_RU", "-f", "UTF-8", own / "ru_RU.utf8")
        run("mount", "--bind", own, "/usr/lib/locale")


def compile_as(source, name, directory):
    """For LOCPATH: the locale `name` there has the rules of `source`."""
    directory.mkdir(exist_ok=True)
    run("localedef", "-i", source, "-f", "UTF-8", directory / f"{name}.utf8")
