"""What a bot reports of the machine that it runs on: nothing of a person (docs/operate/consent.md)."""

from __future__ import annotations

import platform
from typing import Any

# As in pyproject.toml.
VERSION = "0.10.0"


def described_device() -> dict[str, Any]:
    system = platform.system() or "unknown"
    os = "macOS" if system == "Darwin" else system
    features = {"app_package": "campanile-server", "app_version": VERSION, "os": os}
    return {"name": f"campanile-server {VERSION} on {os}", "features": features}
