"""Real trouble. Each generator causes it, yields a site and a pattern that its health must match, and then repairs it."""
import signal
import subprocess
from pathlib import Path

from confluent_kafka import AcknowledgeType, ShareConsumer

from tests import BIN
from tests.chaos.operating.sites import IDS
from tests.harness.hosts import run
from tests.harness.kafka_sites import wait


def a_broker_dies(campaign):
    site, number = campaign.any_site(), campaign.random.choice(IDS)
    site.broker(number).stop()
    yield site, f"broker {number} is offline"
    site.start_broker(number)


def a_broker_hangs(campaign):
    site, number = campaign.sites.copy, campaign.random.choice(IDS)
    site.broker(number).process.send_signal(signal.SIGSTOP)
    yield site, f"broker {number} is offline|no response from broker {number}"
    site.broker(number).process.send_signal(signal.SIGCONT)


def two_brokers_die(campaign):
    site, numbers = campaign.sites.copy, sorted(campaign.random.sample(IDS, 2))
    for number in numbers:
        site.broker(number).stop()
    yield site, f"critical.*brokers {numbers[0]}, {numbers[1]} are offline"
    for number in numbers:
        site.start_broker(number)


def a_broker_keeps_records_for_another_time(campaign):
    site, number = campaign.any_site(), campaign.random.choice(IDS)
    site.broker(number).stop(signal.SIGTERM)
    site.start_broker(number, {"log.retention.hours": 1})
    yield site, "retention.*Give all brokers the same value"
    site.broker(number).stop(signal.SIGTERM)
    site.start_broker(number)


def a_coordinator_dies(campaign):
    site, number = campaign.any_site(), campaign.random.choice(IDS)
    site.coordinator(number).stop()
    yield site, f"Server {number} is down"
    site.coordinator(number).start()


def the_quorum_is_lost(campaign):
    site, numbers = campaign.sites.copy, campaign.random.sample(IDS, 2)
    for number in numbers:
        site.coordinator(number).stop()
    yield site, "No quorum"
    for number in numbers:
        site.coordinator(number).start()


def the_only_copy_of_a_record_is_corrupt(campaign):
    site, name = campaign.any_site(), campaign.new_name("local")
    site.create(name, partitions=1, replicas=1)
    for value in ("first", "precious", "last"):
        site.command("produce", name, value)
    (broker, segment), = ((broker, path) for broker in site.brokers.values() for path in Path(broker.data).glob(f"{name}-0/*.log"))
    broker.stop(signal.SIGTERM)
    segment.write_bytes(segment.read_bytes().replace(b"precious", b"prXcious"))
    site.start_broker(broker.id)
    site.command("broker", "wait", broker.id)
    site.command("topic", "verify", name, code=1)
    yield site, f"cannot read the offsets 1 to 1 of {name}-0"
    site.delete(name)


def expire(site, topic):
    site.command("produce", topic, "unseen")
    site.command("topic", "alter", topic, "--config", "retention.ms=1")

    def is_empty():
        # The command fails if the records expire while it reads them.
        done = run("synod", *site.options(), "consume", topic, "--until-end", code=None)
        return (done.returncode, done.stdout) == (0, "")
    wait(is_empty, f"the records of {topic} have expired")
    site.command("topic", "alter", topic, "--config", "retention.ms=7d")


def retention_overtakes_the_backup(campaign):
    site, name = campaign.sites.active, campaign.new_topic("local")
    campaign.wait_for_backups()
    site.stop_backup("topic")
    expire(site, name)
    site.start_backup("topic")
    # Health names only the latest loss, and records of `events` expire too if the backup is away for long.
    yield site, "not acknowledged.* backup-gap \\("
    wait(lambda: any(loss["kind"] == "backup-gap" and name in str(loss) for loss in site.rows("loss", "list")), f"{name} is listed")
    site.delete(name)


def the_topic_backup_stops(campaign):
    site = campaign.any_site()
    site.backups["topic"].stop()
    yield site, f"backup of the topics .*s3://backups/{site.name}.* last succeeded"
    site.start_backup("topic")


def the_bucket_refuses_both_backups(campaign):
    site, bucket = campaign.any_site(), campaign.sites.bucket
    bucket.refuse = lambda method, key, _: (403, "AccessDenied", "no") if method == "PUT" and key.startswith(site.name) else None
    yield site, f"s3://backups/{site.name} last succeeded.* 2 backups are overdue"
    bucket.refuse = None


def a_restore_meets_a_damaged_object(campaign):
    site, name = campaign.sites.active, campaign.new_topic("local")
    store = site.home / name
    site.command("produce", name, campaign.random.randbytes(20_000).hex())
    site.command("topic", "backup", store, "--topics", name)
    largest = max((path for path in store.rglob("*") if path.is_file()), key=lambda path: path.stat().st_size)
    largest.write_bytes(largest.read_bytes()[:5000])
    site.delete(name)
    site.command("topic", "restore", store, "--execute", code=1)
    yield site, f"The restore of topic {name} is unfinished"
    site.delete(name)


def a_link_stays_paused(campaign):
    sites = campaign.sites
    sites.copy.command("link", "pause", sites.active.name)
    yield sites.copy, f"warning.*Link {sites.active.name} is paused"
    sites.copy.command("link", "resume", sites.active.name)


def a_link_has_a_wrong_password(campaign):
    sites = campaign.sites
    sites.link_file(sites.active.name, "wrong")
    yield sites.copy, "has a fault: .*unreachable"
    sites.link_file(sites.active.name)


def a_link_loses_a_right(campaign):
    sites, acl = campaign.sites, ("--deny-principal", "User:link", "--operation", "Read", "--topic", "words")
    sites.active.command("topic", "acl", "add", *acl)
    yield sites.copy, "has a fault: .*words.*denied|has a fault: .*denied.*words"
    sites.active.command("topic", "acl", "remove", *acl, "--force")


def a_linked_topic_is_deleted_at_the_source(campaign):
    sites, name = campaign.sites, campaign.new_topic("gone")
    sites.wait_copied(name)
    sites.active.delete(name)
    yield sites.copy, f"has a fault: (?=.*{name}).*source gone"
    sites.copy.delete(name)


def a_linked_topic_exists_at_both_sites(campaign):
    sites, name = campaign.sites, campaign.new_name("twice")
    for site in (sites.copy, sites.active):
        site.create(name)
    yield sites.copy, f"has a fault: (?=.*{name}).*conflict"
    sites.delete(name)


def retention_overtakes_a_link(campaign):
    sites, name = campaign.sites, campaign.new_wave()
    sites.copy.command("link", "pause", name)
    wait(lambda: sites.copy.rows("link", "describe", name)[0]["lag_seconds"] > 0, "the brokers have paused the link")
    expire(sites.active, name)
    sites.copy.command("link", "resume", name)
    yield sites.copy, f"not acknowledged.* \\({name}"
    assert any(loss["kind"] == "not-copied" and name in str(loss) for loss in sites.copy.rows("loss", "list"))
    end_wave(sites, name)


def a_promotion_is_interrupted(campaign):
    sites, name = campaign.sites, campaign.new_wave()
    with subprocess.Popen([BIN / "synod", *sites.copy.options(), "link", "promote", name, "--source-config", sites.active.admin,
                           "--execute"], stdout=subprocess.PIPE, text=True) as promotion:
        assert any("The source is fenced" in line for line in promotion.stdout)
        promotion.kill()
    yield sites.copy, f"Link {name} has a fault: .*fenced"
    sites.copy.command("link", "unfence", name, "--source-config", sites.active.admin)
    end_wave(sites, name)


def a_producer_writes_to_the_source_after_a_failover(campaign):
    sites, name = campaign.sites, campaign.new_wave()
    sites.copy.command("link", "failover", name, "--execute")
    sites.active.command("produce", name, "late")
    yield sites.copy, f"Link {name} has a fault: .*stranded records"
    sites.copy.command("link", "delete", name)
    sites.delete(name)


def end_wave(sites, name):
    sites.copy.command("link", "failover", name, "--execute")
    sites.copy.command("link", "delete", name)
    sites.delete(name)


def the_dead_letter_topic_refuses_letters(campaign):
    site = campaign.sites.active
    site.command("topic", "alter", "dlq.jobs", "--config", "errors.deadletterqueue.group.enable=false")
    yield site, "Records of share group workers wait for a dead-letter topic"
    site.command("topic", "alter", "dlq.jobs", "--config", "errors.deadletterqueue.group.enable=true")


def a_job_is_given_up(campaign):
    site, name = campaign.sites.active, campaign.new_topic("local")
    site.command("group", "config", name, "--config", "share.auto.offset.reset=earliest", "--config", "share.delivery.count.limit=2")
    worker = ShareConsumer({**site.client_settings(), "group.id": name, "share.acknowledgement.mode": "explicit"})
    worker.subscribe([name])
    deliveries = []

    def fail():
        for job in worker.poll(0.5):
            deliveries.append(job.value())
            worker.acknowledge(job, AcknowledgeType.RELEASE)
        worker.commit_sync()
        return len(deliveries) > len(set(deliveries))
    wait(fail, "a job has failed twice")
    worker.close()
    yield site, f"Records of share group {name} were given up"
    site.command("group", "delete", name)
    site.delete(name)


def jobs_expire_unfinished(campaign):
    site, name = campaign.sites.active, campaign.new_topic("local")
    site.command("group", "reset-offsets", name, "--share", "--topic", name, "--to-earliest", "--execute")
    expire(site, name)
    yield site, f"Records of share group {name} were given up, or deleted unfinished"
    site.command("group", "delete", name)
    site.delete(name)


# A backup is overdue only after three minutes.
SLOW = [the_topic_backup_stops, the_bucket_refuses_both_backups]
QUICK = [a_broker_dies, a_broker_hangs, two_brokers_die, a_broker_keeps_records_for_another_time, a_coordinator_dies, the_quorum_is_lost,
         the_only_copy_of_a_record_is_corrupt, retention_overtakes_the_backup, a_restore_meets_a_damaged_object, a_link_stays_paused,
         a_link_has_a_wrong_password, a_link_loses_a_right, a_linked_topic_is_deleted_at_the_source, a_linked_topic_exists_at_both_sites,
         retention_overtakes_a_link, a_promotion_is_interrupted, a_producer_writes_to_the_source_after_a_failover,
         the_dead_letter_topic_refuses_letters, a_job_is_given_up, jobs_expire_unfinished]
