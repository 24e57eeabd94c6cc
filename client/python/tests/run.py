"""Runs the tests with unittest, and prints the command that repeats each failure: ``run.py [FILE [NAME]]``."""

from __future__ import annotations

import io
import re
import sys
import unittest
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

HERE = Path(__file__).parent
# Most of their time, the tests wait for a node.
FILES_AT_ONCE = 3


def repeat_command(test: unittest.TestCase, file: str) -> str:
    # If an import or a class's fixture fails, the id has no method.
    method = re.findall(r"\btest_\w+", test.id())[1:2]
    return " ".join([f"tests/run clients client/python/tests/{file}", *method])


def run_file(file: str, name: str) -> tuple[int, set[str]]:
    """Returns the number of its tests, and the commands that repeat the failed ones."""
    loader = unittest.TestLoader()
    loader.testNamePatterns = [f"*{name}*"]
    report = io.StringIO()
    result = unittest.TextTestRunner(report, verbosity=2).run(loader.discover(str(HERE), file))
    print(report.getvalue(), flush=True)
    failed = [test for test, _ in result.failures + result.errors + result.skipped] + result.unexpectedSuccesses
    return result.testsRun, {repeat_command(test, file) for test in failed}


def main(file: str = "test_*.py", name: str = "") -> bool:
    files = sorted(path.name for path in HERE.glob(Path(file).name))
    with ProcessPoolExecutor(FILES_AT_ONCE) as pool:
        results = list(pool.map(run_file, files, [name] * len(files)))
    count = sum(count for count, _ in results)
    failed = sorted(command for _, commands in results for command in commands)
    print(f"clients, Python: {count} tests, {len(failed)} failed")
    for command in failed:
        print(f"To repeat: {command}")
    if not count and not failed:
        sys.exit("No test matches.")
    return not failed


if __name__ == "__main__":
    sys.exit(not main(*sys.argv[1:]))
