"""Tells Ray its host's address.

In spite of --node-ip-address, Ray would seek a route to a public DNS server.
"""

import socket

from ray._common import network_utils


def own_address(_towards: object) -> str:
    return socket.gethostbyname(socket.gethostname())


network_utils._node_ip_address_from_perspective = own_address
