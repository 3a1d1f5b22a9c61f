"""Stores with Garage, a full file system, the system's certificate authorities, and in `scripts/test.sh --long` also moto."""
import json
import os
import ssl
import subprocess
import sys

import pytest

from tests.harness.garage import KEY_ID, SECRET, Garage
from tests.harness.http_proxy import http_proxy
from tests.harness.moto_server import Moto
from tests.harness.pki import Authority
from tests.harness.pytest_suite import run_pytest
from tests.harness.s3_mock import S3Mock
from tests.operations.store_calls import open_store_fixture  # noqa: F401


@pytest.fixture(name="garage", scope="module")
def garage_fixture(tmp_path_factory):
    garage = Garage(tmp_path_factory.mktemp("garage"))
    yield garage
    garage.stop()


def test_garage_accepts_addresses_proxies_and_credentials(open_store, garage):
    open_store(garage.settings())("flood 60")
    open_store(garage.settings().replace("127.0.0.1", "localhost") + "addressing.style=virtual", "s3://backups/virtual").round_trip()
    printed = json.dumps({"Version": 1, "AccessKeyId": KEY_ID, "SecretAccessKey": SECRET})
    with http_proxy(int(garage.endpoint.rpartition(":")[2]), "me:s3cret") as (url, forwarded):
        open_store(f"endpoint={garage.endpoint}\nregion=garage\nproxy={url}\nproxy.user=me\nproxy.password=s3cret\n"
                   f"credentials=process\ncredential.process=echo '{printed}'").round_trip()
        assert forwarded


def test_garage_names_its_region_and_its_quota(open_store, garage):
    open_store(garage.settings() + "region=other").fails("get a", "FAILED_PRECONDITION", "region garage, not other")
    garage.limit_bucket("1KiB")
    open_store(garage.settings()).fails(f"put a {'x' * 2000}", "RESOURCE_EXHAUSTED", "is full")
    garage.limit_bucket("none")


@pytest.mark.parametrize("limit", ["size=4k", "nr_inodes=1"])
def test_a_full_disk_is_named(open_store, tmp_path, limit):
    mounted = ["unshare", "--mount", "sh", "-c", f'mount -t tmpfs -o {limit} none "$1" && exec "$0" "$@"']
    store = open_store("", str(tmp_path), mounted)
    store.fails(f"put a {'x' * 9000}", "RESOURCE_EXHAUSTED", f"the disk of {tmp_path}/ is full")


def test_the_systems_bundle_of_authorities_is_read_only_if_its_directory_lacks_the_issuer(open_store, tmp_path):
    authority, context, system = Authority(tmp_path), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), tmp_path / "certs"
    context.load_cert_chain(authority.issue("bucket").pem)
    system.mkdir()
    mounted = ["unshare", "--mount", "sh", "-c", f'mount --bind {system} /etc/ssl/certs && exec "$0" "$@"']
    bundle = system / "ca-certificates.crt"
    with S3Mock(tls=context) as bucket:
        bundle.symlink_to(Authority(tmp_path, "other").cert)
        open_store(bucket.settings(), wrapper=mounted).fails("put a x", "FAILED_PRECONDITION", "certificate", "ca.file")
        bundle.unlink()
        bundle.symlink_to(authority.cert)
        open_store(bucket.settings(), wrapper=mounted)("put a x")
        bundle.rename(system / "ca.pem")
        subprocess.run(["openssl", "rehash", system], check=True)
        bundle.write_text("reading this would fail")
        open_store(bucket.settings(), wrapper=mounted)("put a x")


if "moto" in os.environ.get("SYNOD_S3_SERVICES", "garage moto"):
    @pytest.fixture(name="moto")
    def moto_fixture(tmp_path):
        moto = Moto(tmp_path / "moto")
        yield moto
        moto.stop()

    def test_moto_accepts_a_web_identity_and_a_kms_key_for_a_locked_bucket(open_store, moto, tmp_path):
        moto.curl("s3", "/backups", "-X", "PUT", "-H", "x-amz-bucket-object-lock-enabled: true")
        moto.curl("s3", "/backups?object-lock", "-X", "PUT", "-H", "Content-Type: text/xml", "-d",
                  "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>COMPLIANCE</Mode>"
                  "<Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>")
        role = moto.iam("CreateRole", RoleName="backup", AssumeRolePolicyDocument="{}")["Arn"]
        allowed = {"Effect": "Allow", "Action": ["s3:PutObject", "s3:GetObject", "s3:DeleteObject", "s3:ListBucket"], "Resource": "*"}
        policy = json.dumps({"Version": "2012-10-17", "Statement": [allowed]})
        moto.iam("PutRolePolicy", RoleName="backup", PolicyName="backup", PolicyDocument=policy)
        moto.iam("CreateUser", UserName="user")
        key_id = moto.iam("CreateAccessKey", UserName="user")["AccessKeyId"]
        (tmp_path / "token").write_text("s3cret")
        settings = f"endpoint={moto.endpoint}\nregion=us-east-1\nsse.kms.key.id=alias/backup\n"
        moto.check_signatures_after(1)  # unlike STS, it would want one for the web identity
        open_store(f"{settings}credentials=web-identity\nsts.endpoint={moto.endpoint}", AWS_ROLE_ARN=role,
                   AWS_WEB_IDENTITY_TOKEN_FILE=str(tmp_path / "token")).round_trip()
        wrong = open_store(f"{settings}access.key.id={key_id}\nsecret.access.key=wrong")
        wrong.fails("put a x", "PERMISSION_DENIED", "SignatureDoesNotMatch")
        moto.check_signatures_after("inf")
        assert "x-amz-server-side-encryption-aws-kms-key-id: alias/backup" in moto.curl("s3", "/backups/prod/a/3")
        versions = moto.curl("s3", "/backups?versions")
        assert "<DeleteMarker>" in versions and versions.count("<Version>") == 4


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
