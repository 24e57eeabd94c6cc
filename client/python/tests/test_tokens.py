from __future__ import annotations

import base64
import json
import time
import unittest
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives import serialization as s
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from campanile import sign_guest_token, sign_token

KEY = Ed25519PrivateKey.generate()
PEM = KEY.private_bytes(s.Encoding.PEM, s.PrivateFormat.PKCS8, s.NoEncryption()).decode()


def decoded(part: str) -> bytes:
    return base64.urlsafe_b64decode(part + "=" * (-len(part) % 4))


def read(token: str) -> tuple[dict[str, Any], dict[str, Any]]:
    """What the token says, if the key signed it."""
    header, claims, signature = token.split(".")
    KEY.public_key().verify(decoded(signature), f"{header}.{claims}".encode())
    return json.loads(decoded(header)), json.loads(decoded(claims))


class Tokens(unittest.TestCase):
    def test_a_token_names_its_user_app_and_time(self) -> None:
        before = int(time.time())
        header, claims = read(sign_token(key=PEM, app="main", user="alice"))
        self.assertEqual(header, {"alg": "EdDSA", "typ": "JWT"})
        self.assertEqual(list(claims), ["sub", "aud", "iat", "exp"])
        self.assertEqual([claims["sub"], claims["aud"], claims["exp"] - claims["iat"]], ["alice", "main", 3_600])
        self.assertGreaterEqual(claims["iat"], before)

    def test_a_token_can_name_its_key_and_its_device(self) -> None:
        token = sign_token(key=PEM, app="main", user="..", kid="2026", valid_for_seconds=60, device_jti="phone")
        header, claims = read(token)
        self.assertEqual([header["kid"], claims["device_jti"]], ["2026", "phone"])
        self.assertEqual(claims["exp"] - claims["iat"], 60)

    def test_a_guests_token_names_rooms_and_no_user(self) -> None:
        room = "01936f3e-7c00-7000-8000-00000000000a"
        _, claims = read(sign_guest_token(key=PEM, app="main", watch=[room]))
        self.assertEqual([list(claims), claims["watch"]], [["watch", "aud", "iat", "exp"], [room]])
        wrong: list[str | list[str]] = [room, [], ["sale"], [room] * 17]
        for watch in wrong:
            with self.assertRaisesRegex(ValueError, "watch: expected a list"):
                sign_guest_token(key=PEM, app="main", watch=watch)

    def test_a_token_can_be_a_companions(self) -> None:
        self.assertIs(read(sign_token(key=PEM, app="main", user="alice", companion=True))[1]["companion"], True)

    def test_a_key_is_read_however_its_text_was_kept(self) -> None:
        crlf, one_line = PEM.replace("\n", "\r\n"), PEM.replace("\n", "\\n")
        keys: list[str | bytes] = [crlf, f"\ufeff{PEM}", one_line, PEM.encode(), f"\n  {PEM}\n\n"]
        for key in keys:
            read(sign_token(key=key, app="main", user="alice"))

    def test_a_key_with_the_public_key_behind_it_is_read_which_openssl_refuses(self) -> None:
        private = KEY.private_bytes(s.Encoding.Raw, s.PrivateFormat.Raw, s.NoEncryption())
        public = KEY.public_key().public_bytes(s.Encoding.Raw, s.PublicFormat.Raw)
        der = bytes.fromhex("3053020101300506032b657004220420") + private + bytes.fromhex("a123032100") + public
        text = f"-----BEGIN PRIVATE KEY-----\n{base64.b64encode(der).decode()}\n-----END PRIVATE KEY-----\n"
        read(sign_token(key=text, app="main", user="alice"))

    def test_what_is_no_key_of_an_app_is_told(self) -> None:
        public = KEY.public_key().public_bytes(s.Encoding.PEM, s.PublicFormat.SubjectPublicKeyInfo)
        other = ec.generate_private_key(ec.SECP256R1())
        pkcs8 = other.private_bytes(s.Encoding.PEM, s.PrivateFormat.PKCS8, s.NoEncryption())
        sec1 = other.private_bytes(s.Encoding.PEM, s.PrivateFormat.TraditionalOpenSSL, s.NoEncryption())
        wrong: dict[str, Any] = {
            "the public key": public,
            "text of a PEM file, not its name": "apps/main.key",
            "not its name": Path("apps/main.key"),
            "no Ed25519 key": pkcs8,
            "expected -----BEGIN PRIVATE KEY-----": sec1,
        }
        for told, key in wrong.items():
            with self.assertRaisesRegex(ValueError, told):
                sign_token(key=key, app="main", user="alice")

    def test_what_no_login_can_succeed_with_is_not_signed(self) -> None:
        wrong: list[dict[str, Any]] = [{"user": "a:b"}, {"user": ""}, {"user": "ä"}, {"user": "a\n"}, {"user": None}]
        wrong += [{"app": "Main"}, {"valid_for_seconds": 0}, {"valid_for_seconds": 86_401}]
        for one in wrong:
            with self.subTest(one), self.assertRaises(ValueError):
                sign_token(**{"key": PEM, "app": "main", "user": "alice", **one})
