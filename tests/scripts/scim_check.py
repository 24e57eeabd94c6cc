"""Runs all checks of scim2-tester, and fails unless each of them passes.

Usage: SCIM_KEY=KEY scim_check.py URL CA_FILE
"""

import os
import ssl
import sys

from httpx2 import Client
from scim2_client.engines.httpx2 import SyncSCIMClient
from scim2_tester import Status, check_server

# The tester ends early, and without an error, if it cannot read the service's description.
FEWEST_CHECKS = 200


def main(url: str, ca_file: str) -> int:
    http = Client(
        base_url=url,
        headers={"Authorization": f"Bearer {os.environ['SCIM_KEY']}"},
        verify=ssl.create_default_context(cafile=ca_file),
        trust_env=False,
        timeout=120,
    )
    results = check_server(SyncSCIMClient(http), seed=1)
    findings = [result for result in results if result.status != Status.SUCCESS]
    for finding in findings:
        print(finding.status.name, finding.id, finding.reason)
    print(f"{len(results)} checks, {len(findings)} findings")
    return 1 if findings or len(results) < FEWEST_CHECKS else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2]))
