"""Runs python-etcd3's own tests against the server at ETCD_URL. Run by `tools/trials/run etcd python`.

The argument is the directory `tests` of python-etcd3's source.
"""
import functools
import os
import shutil
import sys
import tempfile
from urllib.parse import urlparse

URL = os.environ['ETCD_URL']
os.environ.update(
    PYTHON_ETCD_HTTP_URL=URL,
    TEST_ETCD_VERSION='v3.5.16',
    # The library's generated classes are too old for protobuf's native implementation.
    PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION='python',
)
# Hypothesis writes its caches into the directory that is current when it is imported.
os.chdir(tempfile.mkdtemp())

import etcd3
import hypothesis
import pytest

STOPS_MEMBERS = 'stops the members of its own etcd cluster by name'
LEFT_OUT = {
    'test_get_key_serializable': STOPS_MEMBERS,
    'test_get_prefix_serializable': STOPS_MEMBERS,
    'test_member_list': 'expects three members with particular names',
    'test_hash': 'Hash is not supported',
    'test_snapshot': 'Snapshot is not supported',
    'TestAlarms': 'alarms cannot be activated',
    'test_user_pwd_auth': 'authentication is not supported',
}


class Plugin:
    def pytest_collection_modifyitems(self, items):
        for item in items:
            for name in item.nodeid.split('::'):
                if name in LEFT_OUT:
                    item.add_marker(pytest.mark.skip(reason=f'{name}: {LEFT_OUT[name]}'))


# Some tests ignore PYTHON_ETCD_HTTP_URL, and must not reach whatever listens on the default port.
etcd3.client = functools.partial(etcd3.client, host=urlparse(URL).hostname, port=urlparse(URL).port)

# Each example starts etcdctl. Newer versions of Hypothesis object to the way in which the tests share a fixture.
# The tests' own profile inherits these settings.
hypothesis.settings.register_profile('default', max_examples=10, suppress_health_check=list(hypothesis.HealthCheck))
hypothesis.settings.load_profile('default')

shutil.copytree(sys.argv[1], 'tests')
# If a test stalls, the fault handler prints the stacks of all threads.
OPTIONS = '-v -rsf --tb=short --disable-warnings --show-capture=no -o faulthandler_timeout=20'
sys.exit(pytest.main(['tests', *OPTIONS.split()], [Plugin()]))
