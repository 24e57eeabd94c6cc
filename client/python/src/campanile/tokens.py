"""Tokens with which an app's users log in: docs/build/log-in.md."""

from __future__ import annotations

import base64
import json
import re
import time
from collections.abc import Sequence
from typing import Any

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from .ids import with_ids

# The service takes tokens that end at most a day ahead.
_DAY_SECONDS = 86_400
_USER = re.compile(r"[!$()*+\-.0-9;=?A-Z\[\\\]^_`a-z{|}~]{1,64}")
_USER_RULE = "a whole number, or a string of 1 to 64 ASCII characters, without spaces or any of \"#%&',/:<>@"
_GROUP = re.compile(r"(g:)?[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", re.IGNORECASE)
_GUEST_ROOMS = 16
_APP = re.compile(r"[a-z0-9_-]{1,64}")
_PEM = re.compile(r"-----BEGIN PRIVATE KEY-----([\sA-Za-z0-9+/=]+)-----END PRIVATE KEY-----")

# An Ed25519 private key in PKCS#8 between its version and its 32 bytes.
_ED25519 = bytes.fromhex("300506032b657004220420")


def sign_token(
    *,
    key: str | bytes,
    app: str,
    user: str | int,
    kid: str | None = None,
    valid_for_seconds: float = 3_600,
    device_jti: str | None = None,
    companion: bool = False,
) -> str:
    """Signs a token with which ``user`` logs in. The first login makes the account.

    ``key`` is the text of the PEM file that ``campanile`` made for the app, and ``kid`` its id if the app has several.
    A token is good for a day at most. ``device_jti`` is a unique name, for a token that only one device uses.
    ``companion`` exempts the session from the app's login policy, as the MCP server needs.
    """
    user = with_ids(user, "user")
    if not isinstance(user, str) or not _USER.fullmatch(user):
        raise ValueError(f"user: {user!r} cannot be a user's id: expected {_USER_RULE}")
    bearer = {"sub": user, "device_jti": device_jti, "companion": companion or None}
    return _sign(bearer, key, app, kid, valid_for_seconds)


def sign_guest_token(
    *, key: str | bytes, app: str, watch: Sequence[str], kid: str | None = None, valid_for_seconds: float = 3_600
) -> str:
    """Signs a token with which any number of guests watch the live rooms in ``watch``, without accounts."""
    rooms = [str(group) for group in watch]
    if not 1 <= len(rooms) <= _GUEST_ROOMS or not all(map(_GROUP.fullmatch, rooms)):
        raise ValueError(f"watch: expected a list of 1 to {_GUEST_ROOMS} ids of groups")
    return _sign({"watch": rooms}, key, app, kid, valid_for_seconds)


def _sign(bearer: dict[str, Any], key: str | bytes, app: str, kid: str | None, valid_for_seconds: float) -> str:
    if not isinstance(app, str) or not _APP.fullmatch(app):
        raise ValueError(f"app: {app!r} cannot be an app's id")
    if not 1 <= valid_for_seconds <= _DAY_SECONDS:
        raise ValueError("valid_for_seconds: from 1 to 86400, which is a day")
    now = int(time.time())
    header = {"alg": "EdDSA", "typ": "JWT", "kid": kid}
    claims = {**bearer, "aud": app, "iat": now, "exp": now + int(valid_for_seconds)}
    signed = f"{_encoded(header)}.{_encoded(claims)}"
    return f"{signed}.{_base64url(_private_key(key).sign(signed.encode()))}"


def _encoded(part: dict[str, Any]) -> str:
    there = {name: value for name, value in part.items() if value is not None}
    return _base64url(json.dumps(there, separators=(",", ":")).encode())


def _base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def _private_key(pem: str | bytes) -> Ed25519PrivateKey:
    """The key is taken out of its PEM by hand: OpenSSL refuses those that have the public key behind them.

    Environment variables often hold ``\\n`` as two characters, so these are line ends, too.
    """
    text = (pem.decode(errors="replace") if isinstance(pem, (bytes, bytearray)) else str(pem)).replace("\\n", "\n")
    found = _PEM.search(text)
    if not found:
        raise ValueError(f"key: {_what_it_is(text)}")
    der = base64.b64decode("".join(found[1].split()))
    if der[5:16] != _ED25519 or len(der) < 48:
        raise ValueError("key: it is no Ed25519 key")
    return Ed25519PrivateKey.from_private_bytes(der[16:48])


def _what_it_is(text: str) -> str:
    if "PUBLIC KEY" in text:
        return "this is the public key; tokens are signed with the private one"
    if "-----BEGIN" in text:
        return "expected -----BEGIN PRIVATE KEY-----, an Ed25519 key in PKCS#8"
    return "expected the text of a PEM file, not its name"
