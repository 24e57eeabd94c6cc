"""An independent MCP client: `client.py MODE COMMAND...`. It prints the tools, then a result for each call on standard input."""

import asyncio
import json
import sys

from mcp import Client, StdioServerParameters


async def main() -> None:
    mode, command, *args = sys.argv[1:]
    async with Client(StdioServerParameters(command=command, args=args), mode=mode) as client:
        listed = await client.list_tools()
        tools = {tool.name: tool.model_dump(by_alias=True, exclude_none=True) for tool in listed.tools}
        print(json.dumps({"version": client.protocol_version, "tools": tools}), flush=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            result = await client.call_tool(*json.loads(line))
            text = result.content[0].text
            print(json.dumps({"error": text}) if result.is_error else json.dumps(json.loads(text)), flush=True)


asyncio.run(main())
