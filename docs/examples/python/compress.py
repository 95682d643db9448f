#!/usr/bin/env python3
"""Compresses files on the workers of a scagent pool.

Usage: python3 compress.py FILE...
"""

from __future__ import annotations

import base64
import contextlib
import http.client
import json
import os
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any


class AgentError(Exception):
    """An error of the API, with its stable code."""

    def __init__(self, error: dict[str, str]) -> None:
        super().__init__(error["message"])
        self.code = error["code"]


class UnixConnection(http.client.HTTPConnection):
    """An HTTP connection over a unix socket."""

    def __init__(self, path: str) -> None:
        super().__init__("agent")
        self.path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.connect(self.path)


def lines_of(answer: http.client.HTTPResponse) -> Iterator[bytes]:
    """Yields lines as they arrive. readline would hide a broken stream."""
    rest = b""
    try:
        while chunk := answer.read1(65536):
            *lines, rest = (rest + chunk).split(b"\n")
            yield from lines
    except http.client.IncompleteRead:
        message = "the answer of the agent broke off; see: scagent tasks"
        raise ConnectionError(message) from None


class Agent:
    """The agent at SCAGENT_ADDR, or else the one that scagent finds."""

    def __init__(self) -> None:
        self.addr = os.environ.get("SCAGENT_ADDR", "")
        if not self.addr:
            info = subprocess.check_output(["scagent", "info", "-json"])
            self.addr = "unix://" + json.loads(info)["socket"]

    @contextlib.contextmanager
    def request(
        self,
        method: str,
        path: str,
        body: Iterable[bytes] | None = None,
        content_type: str = "application/json",
    ) -> Iterator[http.client.HTTPResponse]:
        """Sends a request, and yields the answer unless it is an error."""
        headers = {"Content-Type": content_type}
        scheme, _, place = self.addr.partition("://")
        connection: http.client.HTTPConnection
        if scheme == "unix":
            connection = UnixConnection(place)
        else:
            connection = http.client.HTTPConnection(place.rstrip("/"))
            token_file = os.environ.get("SCAGENT_TOKEN_FILE")
            if token_file:
                token = Path(token_file).read_text().strip()
                headers["Authorization"] = f"Bearer {token}"

        with contextlib.closing(connection):
            # An agent that rejects a body stops reading it, and answers.
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                connection.request(method, path, body, headers)

            answer = connection.getresponse()
            if answer.status >= 400:
                raise AgentError(json.load(answer)["error"])
            yield answer

    def upload(self, path: Path) -> str:
        """Sends a file, and returns the hash by which tasks name it."""
        with path.open("rb") as file, self.request(
            "PUT", "/v1/blobs", file, "application/octet-stream"
        ) as answer:
            return str(json.load(answer)["blob"])

    def submit(self, name: str, tasks: Iterable[dict[str, Any]]) -> str:
        """Hands a list of tasks over, and returns the id of the run."""

        def lines() -> Iterator[bytes]:
            head = {"detached": True, "options": {"name": name}}
            yield json.dumps(head).encode() + b"\n"
            for task in tasks:
                yield json.dumps(task).encode() + b"\n"

        with self.request(
            "POST", "/v1/batches", lines(), "application/x-ndjson"
        ) as answer:
            return str(json.load(answer)["run"])

    def results(self, run: str) -> Iterator[dict[str, Any]]:
        """Yields the result of each task of a run as soon as it ends."""
        with self.request("GET", f"/v1/runs/{run}/events?output=0") as answer:
            for line in lines_of(answer):
                event = json.loads(line)
                if event["type"] == "error":
                    raise AgentError(event["error"])
                if event["type"] == "result":
                    yield event["result"]

    def download(self, task: str, output: dict[str, Any], path: Path) -> None:
        """Writes an output file of a task. A small one is in the result."""
        if "blob" not in output:
            content = base64.b64decode(output.get("content_base64", ""))
            path.write_bytes(content)
            return

        route = f"/v1/tasks/{task}/files/{output['blob']}"
        with self.request("GET", route) as answer, path.open("wb") as file:
            shutil.copyfileobj(answer, file)
        if path.stat().st_size != output["size"]:
            path.unlink()
            raise ConnectionError(f"the download of {path} broke off")

    def cancel(self, run: str) -> None:
        """Stops the tasks of a run."""
        with self.request("POST", f"/v1/tasks/{run}/cancel") as answer:
            answer.read()


def compress(agent: Agent, files: list[Path]) -> bool:
    """Writes FILE.gz for each file, and reports whether all have one."""
    tasks = (
        {
            "kind": "command",
            "argv": ["gzip", "-n", "data"],
            "inputs": [{"name": "data", "blob": agent.upload(file)}],
            "outputs": ["data.gz"],
        }
        for file in files
    )
    run = agent.submit("compress", tasks)

    written = 0
    try:
        for result in agent.results(run):
            file = files[result["index"]]
            if result["state"] != "done":
                why = result.get("last_line") or result["error"]
                print(f"{file}: {result['state']}: {why}", file=sys.stderr)
                continue

            output = result["outputs"][0]
            agent.download(result["id"], output, Path(f"{file}.gz"))
            size, worker = output["size"], result["worker"]
            print(f"{file}.gz: {size} bytes from {worker}", flush=True)
            written += 1
    except KeyboardInterrupt:
        agent.cancel(run)  # a detached run would continue
        raise
    return written == len(files)


def main() -> int:
    files = [Path(name) for name in sys.argv[1:]]
    if not files:
        print("usage: python3 compress.py FILE...", file=sys.stderr)
        return 2

    try:
        return 0 if compress(Agent(), files) else 1
    except KeyboardInterrupt:
        return 130
    except (
        AgentError,
        OSError,
        http.client.HTTPException,
        subprocess.CalledProcessError,
    ) as error:
        print(f"compress: {error}", file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.exit(main())
