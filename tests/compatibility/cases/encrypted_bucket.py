"""The case `bucket`, written with --key-file. stored_bucket_test.py checks it."""
from tests.compatibility.cases import bucket, encrypted_store

SINCE = (0, 5)
SERVERS, BROKERS = bucket.SERVERS, bucket.BROKERS
SETTINGS, BROKER_SETTINGS = bucket.SETTINGS, bucket.BROKER_SETTINGS


def write(release, cluster):
    return bucket.write(release, cluster, *encrypted_store.add_key(cluster))
