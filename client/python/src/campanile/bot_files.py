"""Files of a bot's messages. They go their ways in threads, and what asks the service runs in the bot's event loop."""

from __future__ import annotations

import asyncio
import contextlib
import functools
from collections.abc import Awaitable, Callable, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, TypeVar

from .connection import Frame
from .file_source import FileSource
from .file_target import Downloaded, Target
from .files import Files, Progress, Thumbnail

_AT_ONCE = 8

Result = TypeVar("Result")


class BotFiles:
    def __init__(self, files: Files, request: Callable[[Frame], Awaitable[Frame]]) -> None:
        self._files, self._request = files, request
        self._loop = asyncio.get_running_loop()
        # The loop's own threads are for what is short.
        self._threads = ThreadPoolExecutor(_AT_ONCE, "campanile-files")
        self._asked: set[Future[Frame]] = set()

    def stop(self) -> None:
        self._files.stop()
        for asked in list(self._asked):
            asked.cancel()
        self._threads.shutdown(wait=False)

    async def upload(
        self, file: FileSource, name: str | None, thumbnail: Thumbnail, on_progress: Progress
    ) -> dict[str, Any]:
        def begin(size: int) -> str:
            return self._ask({"type": "upload", "size": size})

        told = self._told(on_progress)
        return await self._run(self._files.upload, file, begin, name=name, thumbnail=thumbnail, on_progress=told)

    async def download(self, message: Mapping[str, Any], to: Target, on_progress: Progress) -> Downloaded:
        place = {"conversation": message["conversation"], "seq": message["seq"]}

        def locate(file: str) -> str:
            return self._ask({"type": "download", **place, "file": file})

        return await self._run(self._files.download, message.get("body"), locate, to, self._told(on_progress))

    async def _run(self, work: Callable[..., Result], *arguments: Any, **more: Any) -> Result:
        return await self._loop.run_in_executor(self._threads, functools.partial(work, *arguments, **more))

    def _ask(self, frame: Frame) -> str:
        """In a thread: the address that the service answers with."""

        async def ask() -> Frame:
            return await self._request(frame)

        asked = asyncio.run_coroutine_threadsafe(ask(), self._loop)
        self._asked.add(asked)
        try:
            address: str = asked.result()["url"]
            return address
        finally:
            self._asked.discard(asked)

    def _told(self, on_progress: Progress) -> Progress:
        if on_progress is None:
            return None

        def tell(done: int, size: int) -> None:
            with contextlib.suppress(RuntimeError):  # The loop has ended.
                self._loop.call_soon_threadsafe(on_progress, done, size)

        return tell
