"""Like clients.mjs, with the Python client. Also checks the arguments against their schemas."""

import asyncio
import itertools
import json
import os

import httpx2
import jsonschema
from mcp import Client
from mcp.client.streamable_http import streamable_http_client

URLS = itertools.cycle(os.environ["URLS"].split())


async def alternate(request):
    request.url = httpx2.URL(next(URLS))


async def call_all(mode):
    http = httpx2.AsyncClient(event_hooks={"request": [alternate]}, timeout=120)
    async with http, Client(streamable_http_client(next(URLS), http_client=http), mode=mode) as client:
        tools = {tool.name: tool for tool in (await client.list_tools()).tools}
        for name, arguments, expected in json.loads(os.environ["CALLS"]):
            jsonschema.validate(arguments, tools[name].input_schema)
            result = await client.call_tool(name, arguments)
            assert result.structured_content == expected, result
            assert result.is_error == (name == "test_error_handling"), result
        print(client.protocol_version)


asyncio.run(call_all("auto"))
asyncio.run(call_all("legacy"))
