"""Sends large bodies that the gateway refuses, each followed by a valid request. Prints the statuses."""

import http.client
import sys

library, port = sys.argv[1], int(sys.argv[2])
if library == "requests":
    import requests

    session = requests.Session()
    session.trust_env = False
connection = http.client.HTTPConnection("127.0.0.1", port)


def post(route, body, content_type="application/json"):
    path, headers = "/v1/services/echo/" + route, {"Content-Type": content_type, "Authorization": "Bearer " + sys.argv[3]}
    if library == "requests":
        return session.post("http://127.0.0.1:%d%s" % (port, path), data=body, headers=headers).status_code
    connection.request("POST", path, body, headers)
    response = connection.getresponse()
    response.read()
    return response.status


large = b" " * 10_000_000
for request in [
    ("operations", large),
    ("operations", iter([large[:100_000]] * 100)),
    ("operations", large[:200_000], "text/plain"),
    ("operations", large, "text/plain"),
    ("operations?unknown=1", large),
    ("events", large),
    ("absent", large),
]:
    print(post(*request), post("queries", b"1"))
