import unittest

from generate_types import TARGET, source


class Types(unittest.TestCase):
    def test_types_are_what_the_service_says(self) -> None:
        self.assertEqual(TARGET.read_text(encoding="utf-8"), source(), "run `just generate`")
