#!/usr/bin/env python3
"""Runs lint.py on small source trees without git history: it must reject a bad new file of each kind."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

BAD_SWIFT = "let  answer=42\n"
BAD_SHELL = "#!/bin/sh\necho $1\n"
BAD_PYTHON = "#!/usr/bin/env python3\nimport os\n"
UNTYPED_PYTHON = "def double(number):\n    return 2 * number\n"


def lint(files, **environment):
    with tempfile.TemporaryDirectory() as root:
        for name, text in files.items():
            path = Path(root, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        command = [Path(__file__).resolve().with_name("lint.py"), root]
        return subprocess.run(command, env=os.environ | environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


class LintTests(unittest.TestCase):
    def test_rejects_a_bad_new_file_of_each_kind(self):
        for name, text, finding in [
            ("Sources/New/New.swift", BAD_SWIFT, "Spacing"),
            ("Tests/NewTests/NewTests.swift", BAD_SWIFT, "Spacing"),
            ("packaging/new script.sh", BAD_SHELL, "SC2086"),
            (".ci/without-extension", BAD_SHELL, "SC2086"),
            ("Tests/new.py", BAD_PYTHON, "F401"),
            ("Tests/without-extension", BAD_PYTHON, "F401"),
            ("Benchmarks/new.py", UNTYPED_PYTHON, "no-untyped-def"),
            ("Benchmarks/idle.py", "import sys\n\nsys.path.append('Tests')\n", "PYTHONPATH"),
        ]:
            with self.subTest(name):
                result = lint({name: text})
                self.assertEqual(result.returncode, 1, result.stdout)
                self.assertRegex(result.stdout, f"{name}:.*{finding}")

    def test_accepts_clean_files_and_skips_the_baseline_and_build_products(self):
        result = lint({
            "Sources/New/New.swift": "let answer: Int = 42\n",
            "packaging/new.sh": '#!/bin/sh\necho "$1"\n',
            "Benchmarks/new.py": "from idle import double\n\nprint(double(2))\n",
            "Tests/new.py": UNTYPED_PYTHON,
            "Benchmarks/idle.py": BAD_PYTHON + UNTYPED_PYTHON,
            "Package.swift": BAD_SWIFT,
            ".build/checkouts/script.sh": BAD_SHELL,
        })
        self.assertEqual(result.returncode, 0, result.stdout)
        self.assertEqual(result.stdout.count(" passed,"), 4, result.stdout)

    def test_a_missing_linter_is_an_error(self):
        result = lint({"New.swift": "let answer: Int = 42\n"}, SWIFT="/nonexistent/swift")
        self.assertEqual(result.returncode, 2, result.stdout)
        self.assertIn("could not run the linters", result.stdout)


if __name__ == "__main__":
    unittest.main()
