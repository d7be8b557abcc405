# SPDX-License-Identifier: GPL-3.0-or-later
"""Off-site copies in a real S3 server: paged listings, multipart uploads, outages and Object Lock."""

from __future__ import annotations

import concurrent.futures
import json
import re
import signal
import time

import pytest
import s3
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.offsite import bring, copy, follow
from test_offsite import Host, _add_a_large_file
from waiting import eventually

from tests.unit.backup.fake_remote import add_tables, lies_in, small, written

pytestmark = pytest.mark.long
LOCK = """<ObjectLockConfiguration>
<ObjectLockEnabled>Enabled</ObjectLockEnabled>
<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>"""


@pytest.fixture
def server(tmp_path_factory):
    found = s3.SeaweedFS(tmp_path_factory.mktemp("s3"))
    try:
        found.start()
        yield found
    finally:
        found.kill()


@pytest.fixture
def world(tmp_path):
    found = small()
    written(found, tmp_path / "here")
    return found


def assert_complete(host):
    code, found = host.run(copy)
    assert code == 0 and (found["behind"], found["troubles"]) == (0, []), found


def assert_downloads(host, tmp_path, setting=""):
    new = Host(tmp_path, host.account, tmp_path / "new")
    configure(tmp_path, setting)
    code, found = new.run(bring)
    assert code == 0 and found["missing"] == {}, found
    assert lies_in(new.directory) == lies_in(host.directory)


def configure(tmp_path, setting):
    with (tmp_path / "rclone.conf").open("a") as file:
        file.write(f"{setting}\n")


def test_listings_have_pages_and_later_rounds_skip_the_files_of_backups(server, world, tmp_path):
    add_tables(tmp_path / "here", world.backups[-1].full.name, 1100)
    assert server.request("PUT", "bucket")[0] == 200
    with s3.write_once(server.server_port) as account:
        host = Host(tmp_path, account, tmp_path / "here")
        assert_complete(host)
        assert_downloads(host, tmp_path)
        assert any(re.search("marker=.|continuation-token=.", each) for each in account.requests)
        account.requests.clear()
        assert host.run(copy)[1]["copied"] == 0
        assert Host(tmp_path, account, host.directory, rpo=60).run(follow, "--once")[0] == 0
        listings = [each for each in account.requests if "prefix=" in each and "/open/" not in each]
        assert listings and all("delimiter=/" in each and "/data/" not in each for each in listings)
        assert account.refused == []


def test_interrupted_multipart_upload_is_invisible_and_repeated(server, world, tmp_path):
    _add_a_large_file(tmp_path / "here", world)
    server.request("PUT", "bucket")
    with s3.write_once(server.server_port) as account:
        host = Host(tmp_path, account, tmp_path / "here")
        account.cut = 60 << 20
        code, said = host.run(copy, tries=1)
        assert code == 1 and "[offsite_failed]" in said
        assert "large.ibd" in server.request("GET", "bucket?uploads=")[1], said
        assert server.request("GET", f"bucket/ledger/full/{world.backups[-1].full.name}/manifest.json")[0] == 404
        account.cut = 1 << 60
        assert_complete(host)
        assert_downloads(host, tmp_path)


@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP], ids=["killed", "hung"])
def test_server_that_fails_during_an_upload_is_reported_soon(server, world, tmp_path, fault):
    _add_a_large_file(tmp_path / "here", world)
    server.request("PUT", "bucket")
    host = Host(tmp_path, server, tmp_path / "here", bandwidth=40)
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        upload = thread.submit(host.run, copy, tries=0)
        eventually(lambda: "large.ibd" in server.request("GET", "bucket?uploads=")[1], 60)
        server.process.send_signal(fault)
        code, said = upload.result()
    assert code == 1 and "[offsite_failed]" in said
    assert "rclone" in json.loads((host.directory / "offsite" / "status.json").read_text())["trouble"]
    server.kill()
    code, said = host.run(copy, tries=0)
    assert code == 1 and "refused" in said
    server.start()
    assert_complete(host)
    assert_downloads(host, tmp_path)


def test_object_lock_keeps_the_copy_from_its_own_account(server, world, tmp_path):
    """With the settings of docs/backup-offsite.md."""
    assert server.request("PUT", "bucket", "", "x-amz-bucket-object-lock-enabled: true")[0] == 200
    assert server.request("PUT", "bucket?object-lock=", LOCK)[0] == 200
    host = Host(tmp_path, server, tmp_path / "here")
    configure(tmp_path, "upload_cutoff = 0")
    assert_complete(host)
    # Versions are dated in whole seconds, so one second has none.
    second = int(time.time()) + 1
    moment = time.strftime("%FT%TZ", time.gmtime(second))
    time.sleep(second + 1 - time.time())
    versions = re.findall("<Key>(.*?)</Key><VersionId>(.*?)</VersionId>", server.request("GET", "bucket?versions=")[1])
    files = [(key, version) for key, version in versions if not key.endswith("/")]
    assert len(files) > 3 * len(world.backups)
    for number, (key, version) in enumerate(files):
        assert server.request("DELETE", f"bucket/{key}?versionId={version}")[0] == 403, key
        assert server.request(*(("DELETE", f"bucket/{key}") if number % 2 else ("PUT", f"bucket/{key}", "x")))[0] < 300
    assert Host(tmp_path, server, tmp_path / "ruined").run(bring)[0] == 1
    assert_downloads(host, tmp_path, f"version_at = {moment}")
