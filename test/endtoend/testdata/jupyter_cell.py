"""Runs a cell on a Jupyter server, as a browser does, and prints its output.

Usage: jupyter_cell.py ADDRESS TOKEN CODE
"""

import json
import sys
import urllib.request

import websocket

address, token, code = sys.argv[1:]
login = {"Authorization": "token " + token}

request = urllib.request.Request(f"http://{address}/api/kernels", b"{}", login)
kernel = json.load(urllib.request.urlopen(request))["id"]

url = f"ws://{address}/api/kernels/{kernel}/channels"
channels = websocket.create_connection(url, header=login)
channels.send(json.dumps({
    "channel": "shell",
    "header": {"msg_id": "1", "msg_type": "execute_request", "version": "5.3"},
    "parent_header": {},
    "metadata": {},
    "content": {"code": code, "silent": False},
}))

while True:
    message = json.loads(channels.recv())
    if message["msg_type"] == "error":
        sys.exit(message["content"]["evalue"])
    if message["msg_type"] == "execute_result":
        print(message["content"]["data"]["text/plain"])
        break
