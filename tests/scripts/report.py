"""The end of `tests/run`: where the time went, and what was skipped or retried.

Arguments: cargo's timings, nextest's JUnit file, and a line for each step. A run that failed early may lack either file.
"""

import json
import os
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path
from xml.etree import ElementTree

SLOWEST = 20
# The lines that tests print (tests/src/skip.rs and retry.rs), each with its heading.
NOTICES = {
    "SKIPPED (tool): ": "skipped for a missing tool; `tests/run` installs the tools, with apt and micromamba",
    "SKIPPED (machine): ": "skipped because of this machine's kernel, rights or checkout",
    "SKIPPED (journey): ": "left to a part of `just journeys`",
    "RETRIED: ": "retried, at an installation or a measurement",
}


def compile_times(timings):
    units = json.loads(re.search(r"const UNIT_DATA = (\[.*?\]);\n", timings.read_text(), re.DOTALL)[1])
    metadata = json.loads(subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version", "1"]))
    ours = {package["name"] for package in metadata["packages"]}
    code, tests = Counter(), Counter()
    for unit in units:
        name = unit["name"] if unit["name"] in ours else "(all dependencies)"
        (tests if re.search(r"test|example", unit["target"]) else code)[name] += unit["duration"]
    if code + tests:
        print("\nSeconds of compiling, with several crates at once:\n   code  tests")
    for name, _ in (code + tests).most_common():
        print(f"{code[name]:7.0f}{tests[name]:7.0f}  {name}")


def test_results(results):
    """Returns whether a test has missed a tool."""
    cases = {f"{case.get('classname')} {case.get('name')}": case for case in ElementTree.parse(results).iter("testcase")}
    seconds = Counter({name: float(case.get("time", 0)) for name, case in cases.items()})
    print(f"\nThe slowest of {len(cases)} tests, which took {sum(seconds.values()):.0f} seconds together:")
    for name, time in seconds.most_common(SLOWEST):
        print(f"{time:7.1f}  {name}")

    lines = [(name, line) for name, case in sorted(cases.items()) for line in case.findtext("system-out", "").splitlines()]
    for notice, heading in NOTICES.items():
        found = [(name, line.partition(notice)[2]) for name, line in lines if notice in line]
        print(f"\nTests wholly or partly {heading}: {len(dict(found))}")
        for name, what in found:
            print(f"    {name}: {what[:200]}")
    return any("SKIPPED (tool): " in line for _, line in lines)


timings, results = map(Path, sys.argv[1:3])
if timings.exists():
    compile_times(timings)
misses_a_tool = results.exists() and test_results(results)
print("", *sys.argv[3:], sep="\n")
if misses_a_tool and "CI" in os.environ:
    sys.exit("FAILED: CI skips no test for a missing tool")
