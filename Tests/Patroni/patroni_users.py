"""What the tests of this directory share."""

import http.client

# The api.auth_token of Lab/loopback.py.
TOKEN = "versions"


def request(node, path, method="GET", token=None):
    """The status and the body of the answer of the node's API port."""
    connection = http.client.HTTPConnection("127.0.0.1", node.api, timeout=10)
    try:
        connection.request(method, path, headers={"Authorization": f"Bearer {token}"} if token else {})
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def switch_over(cluster, target):
    cluster.switch_over(target, retried=("refused", "in progress"))
    cluster.wait_until_healthy()
