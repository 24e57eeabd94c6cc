"""Campanile for an app's backend: tokens, the server API, webhooks and bots."""

from .answer import Streamed
from .bot import Bot
from .errors import ServiceError
from .message import Message
from .search import marked_parts
from .server import Server
from .store import FileStore, Store
from .tokens import sign_guest_token, sign_token
from .webhooks import Webhook, WebhookError, verify_webhook

__all__ = [
    "Bot",
    "FileStore",
    "Message",
    "Server",
    "ServiceError",
    "Store",
    "Streamed",
    "Webhook",
    "WebhookError",
    "marked_parts",
    "sign_guest_token",
    "sign_token",
    "verify_webhook",
]
