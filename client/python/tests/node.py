"""A node of its own for tests."""

from __future__ import annotations

import contextlib
import json
import math
import os
import re
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar
from urllib.parse import urlsplit

Value = TypeVar("Value")

PROGRAM = os.environ.get("CAMPANILE_BIN", "")


class Node:
    """``campanile dev``; ``told`` is its line of JSON."""

    def __init__(self, *options: str) -> None:
        assert PROGRAM, "CAMPANILE_BIN names no campanile"
        self.directory = tempfile.TemporaryDirectory()
        command = [PROGRAM, "dev", "--json", "--port", "0", "--dir", self.directory.name, "--exit-with-stdin", *options]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self._process.stdout is not None
        self.told: dict[str, Any] = json.loads(self._process.stdout.readline())
        self.log = Path(self.told["config"]).with_name("node.log")

    def stop(self) -> None:
        """Fails if the node has panicked, whether or not a test noticed anything."""
        self.last_lines = self._process.communicate()[0].splitlines()
        with self.directory:
            log = self.log.read_text("utf-8", "replace")
        if panic := re.search(r"^.*panicked at.*(\n[^{\n].*){0,20}", log, re.MULTILINE):
            raise AssertionError(f"a node has panicked:\n{panic[0]}")


def until(check: Callable[[], Value], what: str, seconds: float = 180) -> Value:
    """Waits until ``check`` returns something true, and returns that."""
    end = time.monotonic() + seconds
    while True:
        value = check()
        if value:
            return value
        if time.monotonic() > end:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(0.02)


class Way:
    """Leads to a node, and can be cut. Each connection breaks after ``bytes_max`` in either direction."""

    def __init__(self, url: str, bytes_max: float = math.inf) -> None:
        address = urlsplit(url)
        assert address.hostname and address.port
        self._target, self._bytes_max = (address.hostname, address.port), bytes_max
        self.breaks = 0
        self._open: list[socket.socket] = []
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"{address.scheme}://127.0.0.1:{self._listener.getsockname()[1]}{address.path}"
        threading.Thread(target=self._accept, daemon=True).start()

    def cut(self) -> None:
        while self._open:
            with contextlib.suppress(OSError):
                self._open.pop().shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self._listener.close()
        self.cut()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                node = socket.create_connection(self._target)
                self._open += [client, node]
                for pair in ((client, node), (node, client)):
                    threading.Thread(target=self._lead, args=pair, daemon=True).start()

    def _lead(self, one: socket.socket, other: socket.socket) -> None:
        passed = 0
        with contextlib.suppress(OSError):
            while data := one.recv(65_536):
                passed += len(data)
                if passed > self._bytes_max:
                    self.breaks += 1
                    one.shutdown(socket.SHUT_RDWR)
                    break
                other.sendall(data)
        with contextlib.suppress(OSError):
            other.shutdown(socket.SHUT_RDWR)
        one.close()
