"""Runs the tests with unittest, and prints the command that repeats each failure: ``run.py [FILE [NAME]]``."""

from __future__ import annotations

import re
import sys
import unittest
from pathlib import Path


def repeat_command(test: unittest.TestCase) -> str:
    # If an import or a class's fixture fails, the id has no method.
    module, *method = re.findall(r"\btest_\w+", test.id())[:2]
    return " ".join([f"tests/run clients client/python/tests/{module}.py", *method])


def main(file: str = "test_*.py", name: str = "") -> bool:
    loader = unittest.TestLoader()
    loader.testNamePatterns = [f"*{name}*"]
    result = unittest.TextTestRunner(verbosity=2).run(loader.discover(str(Path(__file__).parent), Path(file).name))
    failed = {repeat_command(test) for test, _ in result.failures + result.errors + result.skipped}
    for command in sorted(failed):
        print(f"To repeat: {command}")
    if not result.testsRun and not failed:
        sys.exit("No test matches.")
    return result.wasSuccessful() and not failed


if __name__ == "__main__":
    sys.exit(not main(*sys.argv[1:]))
