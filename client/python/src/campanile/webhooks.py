"""Webhooks of the service: Standard Webhooks 1.0 with HMAC-SHA256."""

from __future__ import annotations

import base64
import binascii
import hmac
import json
import re
import time
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

# Standard Webhooks asks for no less.
_SECRET_BYTES_MIN = 24


class WebhookError(Exception):
    """The request is not from the service, or is too old. Answer it with 400."""


class Webhook(NamedTuple):
    """What a webhook says. The same ``id`` comes again if the service repeats it."""

    id: str
    timestamp: int
    payload: Any


def verify_webhook(
    secret: str | Sequence[str],
    headers: Mapping[str, str],
    body: str | bytes,
    *,
    tolerance_seconds: float = 300,
    now: float | None = None,
) -> Webhook:
    """Checks that a webhook comes from the service, and raises a :class:`WebhookError` if not.

    ``secret`` is ``whsec_…``, or the new and the old one while it changes. ``body`` is the request's body as it came:
    not parsed, and not written again. ``now`` is in Unix seconds.
    """
    if not isinstance(body, (str, bytes, bytearray, memoryview)):
        raise TypeError("body: expected the text or bytes of the request, not what was parsed of it")
    content = body.encode(errors="replace") if isinstance(body, str) else bytes(body)
    keys = [_secret_key(one) for one in ([secret] if isinstance(secret, str) else secret)]
    if not keys:
        raise ValueError("secret: there is none")
    given = {name.lower(): value for name, value in headers.items()}
    webhook_id, when = _header(given, "webhook-id"), _header(given, "webhook-timestamp")
    signatures = _header(given, "webhook-signature").split(" ")
    timestamp = int(when) if re.fullmatch(r"[0-9]{1,15}", when) else None
    if timestamp is None or abs((time.time() if now is None else now) - timestamp) > tolerance_seconds:
        raise WebhookError(f"webhook-timestamp: {when!r} is not within {tolerance_seconds} s of now")
    signed = f"{webhook_id}.{when}.".encode(errors="surrogatepass") + content
    expected = [b"v1," + base64.b64encode(hmac.digest(key, signed, "sha256")) for key in keys]
    if not any(hmac.compare_digest(one.encode(errors="replace"), mine) for one in signatures for mine in expected):
        raise WebhookError("webhook-signature: no signature is of this secret and this body")
    try:
        return Webhook(webhook_id, timestamp, json.loads(content))
    except ValueError as error:
        raise WebhookError("body: it is signed, but no JSON") from error


def _header(headers: Mapping[str, str], name: str) -> str:
    value = headers.get(name)
    if not value:
        raise WebhookError(f"{name}: the header is missing")
    return value


def _secret_key(secret: str) -> bytes:
    """An empty or short secret would let anybody sign."""
    text = secret.strip() if isinstance(secret, str) else ""
    try:
        key = base64.b64decode(text[6:] if text.startswith("whsec_") else text, validate=True)
    except binascii.Error:
        key = b""
    if len(key) < _SECRET_BYTES_MIN:
        raise ValueError(f"secret: expected whsec_ and at least {_SECRET_BYTES_MIN} bytes in base64")
    return key
