#!/usr/bin/env python3
"""quoted.py ROOT: every `pgbastion` command that a page, a runbook or a message quotes parses, and every quoted installed path exists.

ROOT is the unpacked Debian package. No command is run: the program checks its environment after its arguments, and stops at an
invalid PGBASTION_OUTPUT.
"""

import functools
import itertools
import re
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
# Stands for a value that the text leaves open. It is a valid name, number and size, and with a unit a duration.
OPEN = "9999"
SWIFT_INTERPOLATION = r"\\#?\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)"
INSTALLED = r"(?<![\w./}$-])/(?:usr|lib)/[\w./*-]*pgbastion[\w./*-]*"
# Paths that an installation creates later, and those that only `make install` and the tarball have.
NOT_PACKAGED = {"/usr/bin/pgbastion.backup", "/usr/bin/pgbastion.new", "/usr/bin/.debug/pgbastion.debug"}


def texts():
    """The path and the user-visible text of each file. Line numbers are preserved."""
    for path in [SOURCE / "README.md", *sorted(SOURCE.glob("docs/*.md"))]:
        yield path, path.read_text()
    for path in sorted([*SOURCE.glob("runbooks/*.yaml"), SOURCE / "docs/monitoring/pgbastion.rules.yaml"]):
        yield path, re.sub(r"\$\{.*?\}|\{\{.*?\}\}", OPEN, path.read_text())
    for path in sorted(SOURCE.glob("Sources/**/*.swift")):
        code = re.sub(r"(?m)^ *//.*", "", path.read_text())
        # ContractTests parses the examples of the commands.
        code = re.sub(r'examples: \[(?:\s*"(?:[^"\\]|\\.)*",?)*', lambda found: "\n" * found[0].count("\n"), code)
        code = re.sub(SWIFT_INTERPOLATION, lambda found: OPEN + "\n" * found[0].count("\n"), code)
        # Literals that are joined by `+` or by a backslash become one.
        yield path, re.sub(r'"\n *\+ "|\\\n *', "\n", code).replace('\\"', "'")


def quotations(path, text, first_words):
    """The position and text of commands: between backticks, and in Swift also as a literal, at its end, or between apostrophes."""
    patterns = [r"`(?:sudo )?pgbastion\s([^`]*)`"]
    if path.suffix == ".swift":
        patterns += [rf"""(?<=[\[( ])"pgbastion ((?:{first_words})\b[^"\n]*)(?=")""", r"'pgbastion ([^'\n]*)'"]
        patterns += [rf"""(?m)(?<=[:;|] )pgbastion ((?:{first_words})\b[^"\n]*)(?="\)*$)"""]
    for pattern in patterns:
        for found in re.finditer(pattern, text):
            yield found.start(), found[1]


def arguments(quoted):
    """The words up to the first pipe, redirection or ellipsis, with OPEN for each placeholder."""
    quoted = re.sub(r"<[a-z -]+>|\$\w+|\b[A-Z][A-Z_]+\b|(?<= )[A-Z]\b", OPEN, " ".join(quoted.split()))
    # An interpolation that is attached to an option adds further options.
    quoted = re.sub(rf"(--[a-z-]+|-o [a-z]+)(?:{OPEN})+", r"\1", quoted)
    quoted = re.split(rf" (?:\\?\||[<>#\[]|&&|2>)|;(?: |$)|(?:{OPEN} )?(?:\.\.\.|…)", quoted)[0]
    try:
        return shlex.split(quoted)
    except ValueError:
        return quoted.split()


class Parser:
    def __init__(self, program, directory):
        self.program, self.directory = program, directory
        listed = re.findall(r"(?m)^  ([a-z][a-z -]*?)  +.*?(?:\(also: (.*)\))?$", self.ask("help", "--all"))
        self.commands = {tuple(name.split()) for words, aliases in listed for name in [words, *aliases.split(", ")] if name}
        self.first_words = {words[0] for words in self.commands}
        self.ask = functools.cache(self.ask)

    def ask(self, *words, **environment):
        environment |= {"PGBASTION_CONFIG": f"{self.directory}/absent.yaml", "PGBASTION_ADDR": f"unix://{self.directory}/absent.sock"}
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        return subprocess.run([self.program, *words], env=environment, cwd=self.directory, text=True, timeout=60, **streams).stdout

    def complaint(self, words):
        """Why the program would reject these arguments, or None. Missing arguments are accepted: prose names commands without them."""
        if not words or tuple(words) in self.commands or OPEN in words[0] or words in (["--help"], ["--version"], ["guard"], ["proxy"]):
            return None
        command = next((tuple(words[:length]) for length in (2, 1) if tuple(words[:length]) in self.commands), None)
        if words[0] in self.first_words and (len(words) == 1 or (not command and (OPEN in words[1] or words[1] == "--help"))):
            return None
        if not command:
            return "unknown command"
        # An output format among the arguments would override the variable, and the command would run.
        line = shlex.join(words)
        usage = " ".join(self.ask(*command, "--help").split())
        for chosen in re.findall(r" (?:-o|--output)[ =](\S+)", line):
            formats = re.search(r"output format \((.*?)\)", usage)
            if chosen != OPEN and formats and chosen not in formats[1].split(", "):
                return f"unknown output format {chosen}"
        words = shlex.split(re.sub(r" (?:-o|--output)(?:[ =]\S+|$)", "", line))
        is_group = "COMMANDS:" in usage
        if not (is_group or "PGBASTION_OUTPUT" in usage) or any(re.match(r"-[a-z]*o", word) for word in words):
            return "cannot be checked without running it"
        return self.parse(words)

    def parse(self, words):
        answer = self.ask(*words, PGBASTION_OUTPUT="parse-only")
        error = answer.partition("\n")[0]
        if invalid := re.match(rf"Error: The value '(.*{OPEN}.*?)' is invalid for '(?:-\w |--)?([\w-]*)", error):
            if "duration" not in error:
                return None
            place = next(at for at, word in enumerate(words) if word == invalid[1] and invalid[2] in words[at - 1])
            return self.parse([*words[:place], "1s", *words[place + 1 :]])
        is_fine = "'parse-only' is invalid" in error or error.startswith(("Error: Missing", "OVERVIEW:", "USAGE:"))
        return None if is_fine else error


def is_installed(root, path):
    """`make install` puts under /usr/local what the package has under /usr."""
    path = path.rstrip("./").replace("NAME", "*")
    path = path.replace("/usr/local/", "/usr/").replace("/zsh/site-functions/", "/zsh/vendor-completions/")
    return path in NOT_PACKAGED or any(itertools.chain(root.glob(path[1:]), root.glob(path.removeprefix("/usr")[1:])))


def main(root, directory):
    parser = Parser(root / "usr/bin/pgbastion", directory)
    wrong = ["statsu", "peer lst", "status --bogus", "status -o xml", "pause --for soon", "switchover node2 node3", "pause --for 9999 -x"]
    problems = [f"the check accepts `pgbastion {line}`" for line in wrong if not parser.complaint(line.split())]
    commands = paths = 0
    for path, text in texts():
        found = []
        for position, quoted in quotations(path, text, "|".join(parser.first_words)):
            commands += 1
            if complaint := parser.complaint(arguments(quoted)):
                found.append((position, f"`pgbastion {' '.join(quoted.split())}`: {complaint}"))
        for installed in re.finditer(INSTALLED, text):
            paths += 1
            if not is_installed(root, installed[0]):
                found.append((installed.start(), f"{installed[0]} is not in the package"))
        problems += [f"{path.relative_to(SOURCE)}:{len(text[: position + 1].splitlines())}: {problem}" for position, problem in found]
    if commands < 300 or paths < 5:
        problems.append("too few quotations were found")
    print(*problems, f"{commands} quoted commands, {paths} installed paths, {len(problems)} problems", sep="\n")
    return bool(problems)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        sys.exit(main(Path(sys.argv[1]).resolve(), scratch))
