"""A pytest plugin that replaces the ZooKeeper servers of the kazoo test suite with front ends of one pbft cluster.
PBFT_ZOOKEEPER is the command that starts a front end, one argument per line and without --listen. PBFT_PORTS lists
their ports, and PBFT_LOG names their log file."""
import os
import socket
import subprocess
import time

import pytest
from kazoo.client import KazooClient
from kazoo.testing import harness

SECONDS = 60


class FrontEnd:
    def __init__(self, port):
        self.client_port = port
        self.address = "127.0.0.1:%d" % port
        self.process = None

    @property
    def running(self):
        return self.process is not None

    def run(self):
        if self.running:
            return
        command = os.environ["PBFT_ZOOKEEPER"].split("\n") + ["--listen", self.address]
        with open(os.environ["PBFT_LOG"], "a") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        deadline = time.time() + SECONDS
        while not self.serves():
            if time.time() > deadline or self.process.poll() is not None:
                raise RuntimeError("a front end did not begin to serve; see " + os.environ["PBFT_LOG"])
            time.sleep(0.05)

    def serves(self):
        try:
            with socket.create_connection(("127.0.0.1", self.client_port), SECONDS) as connection:
                connection.sendall(b"isro")
                return connection.recv(4) == b"rw"
        except OSError:
            return False

    def stop(self):
        if self.running:
            self.process.terminate()
            self.process.wait()
            self.process = None


class FrontEnds(list):
    def start(self):
        for front_end in self:
            front_end.run()

    def stop(self):
        for front_end in self:
            front_end.stop()


FRONT_ENDS = FrontEnds(FrontEnd(int(port)) for port in os.environ["PBFT_PORTS"].split(","))
harness.get_global_cluster = lambda: FRONT_ENDS


@pytest.fixture(autouse=True)
def sync_before_reading_a_write_of_another_session(request, monkeypatch):
    """test_lock_ephemeral creates a node in one session and reads it at once in another, which may use a different
    front end. ZooKeeper guarantees that such a read sees the node only after a sync, which the test omits."""
    if request.node.name != "test_lock_ephemeral":
        return
    get = KazooClient.get

    def get_after_sync(client, path, watch=None):
        client.sync(path)
        return get(client, path, watch)

    monkeypatch.setattr(KazooClient, "get", get_after_sync)


def pytest_unconfigure():
    FRONT_ENDS.stop()
