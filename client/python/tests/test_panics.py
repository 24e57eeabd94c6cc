from __future__ import annotations

import unittest

from node import Node

PANIC = "thread 'tokio-runtime-worker' panicked at src/jobs.rs:1:1:\nplanted"


class Panics(unittest.TestCase):
    def test_a_panic_in_the_log_of_a_node_is_a_failure(self) -> None:
        node = Node()
        with node.log.open("a") as log:
            log.write(f"{PANIC}\n")
        with self.assertRaisesRegex(AssertionError, PANIC):
            node.stop()
