"""Alarms can be believed: ordinary operations on two busy sites raise none, and health names each real trouble.

SYNOD_SEED chooses the order and the subjects. SYNOD_OPERATIONS and SYNOD_TROUBLES say how many of each there are.
"""
import itertools
import os
import random
import re
import sys
import time
from pathlib import Path

import pytest

from tests.chaos.operating import troubles
from tests.chaos.operating.alerts import Prometheus
from tests.chaos.operating.applications import Applications
from tests.chaos.operating.operations import OPERATIONS
from tests.chaos.operating.sites import Sites
from tests.harness.ensemble import Scratch
from tests.harness.kafka_sites import wait
from tests.harness.pki import Authority
from tests.harness.pytest_suite import run_pytest
from tests.harness.report import eventually
from tests.harness.s3_mock import S3Mock

SEED = int(os.environ.get("SYNOD_SEED", "1"))
ORDER = random.Random(SEED)
# Each kind occurs once before any is repeated.
DAYS = list(itertools.islice((operation for _ in itertools.count() for operation in ORDER.sample(OPERATIONS, len(OPERATIONS))),
                             int(os.environ.get("SYNOD_OPERATIONS", "100"))))
TROUBLES = [*ORDER.sample(troubles.QUICK, len(troubles.QUICK)), *troubles.SLOW][:int(os.environ.get("SYNOD_TROUBLES", "100"))]
STEPS = [*DAYS, *TROUBLES]


class Campaign:
    def __init__(self, directory, bucket):
        self.random, self.numbers = random.Random(SEED), itertools.count(1)
        self.sites = Sites(directory, Authority(directory / "pki"), bucket)
        self.applications = Applications(directory)
        self.prometheus = Prometheus(directory, self.sites.both)

    def start(self):
        self.sites.start()
        self.applications.start(self.sites.active)
        self.prometheus.start()
        wait(lambda: "tally-counts-changelog" in self.sites.copy.topics(), "the topics of Kafka Streams are copied")
        self.check_no_alarm()

    def any_site(self):
        return self.random.choice(self.sites.both)

    def new_name(self, prefix):
        return f"{prefix}-{next(self.numbers)}"

    def new_topic(self, prefix):
        name = self.new_name(prefix)
        self.sites.active.create(name)
        self.sites.active.command("produce", name, "one", "two", "three")
        return name

    def new_wave(self):
        """A topic, and a link of the same name that has copied it."""
        name = self.new_topic("wave")
        self.sites.create_link(name, "--topics", name)
        self.sites.wait_copied(name)
        return name

    def wait_for_backups(self):
        """Until each topic backup has stored a point that it began after this call."""
        def points(site):
            assert all(backup.running() for backup in site.backups.values()), f"a backup of {site.name} has ended"
            return site.backups["topic"].log().count("Stored the restore point")
        for site, before in [(site, points(site)) for site in self.sites.both]:
            wait(lambda site=site, before=before: points(site) >= before + 2, f"the backup of {site.name} stores two points")

    def wait_for_health(self, site, pattern, seconds):
        said = []
        try:
            eventually(lambda: said.append(site.health()) or re.search(pattern, said[-1]), pattern, seconds)
        except AssertionError:
            pytest.fail(f"the health of {site.name} does not match {pattern!r}: {said[-1]}")

    def wait_for_good_backups(self, site):
        """The list shows the last attempt, and an attempt fails whenever a broker has just lost contact with the ensemble."""
        rows = []

        def both_are_ok():
            rows[:] = site.rows("backups", "list")
            return sorted((row["kind"], row["state"]) for row in rows) == [("ensemble", "ok"), ("topics", "ok")]
        try:
            eventually(both_are_ok, "both backups are ok", 60)
        except AssertionError:
            pytest.fail(f"the backups of {site.name} do not succeed: {rows}")

    def check_no_alarm(self):
        ended = time.time()
        self.applications.check_progress()
        self.wait_for_backups()
        for site in self.sites.both:
            self.wait_for_health(site, "Health: ok(?!.*(given up|fault))", 60)
            assert site.rows("loss", "list") == [], site.name
            self.wait_for_good_backups(site)
        wait(lambda: self.prometheus.has_judged(ended), "Prometheus has seen the result")
        try:
            eventually(lambda: not self.prometheus.pending(), "no alert is pending", 60)
        except AssertionError:
            pytest.fail(f"these alerts will fire: {self.prometheus.pending()}")
        assert self.prometheus.fired() == []

    def recover(self):
        """Trouble may have cost records, and the operator acknowledges that."""
        self.applications.check_progress()
        self.wait_for_backups()
        for site in self.sites.both:
            def is_ok(site=site):
                site.command("loss", "acknowledge", "--all", code=None)
                return "Health: ok" in site.health()
            try:
                wait(is_ok, "health is ok")
            except AssertionError:
                pytest.fail(f"{site.name} does not recover: {site.health()}")


@pytest.fixture(name="campaign", scope="module")
def running_campaign(request):
    scratch = Scratch("operating")
    with S3Mock() as bucket:
        campaign = Campaign(Path(scratch.path), bucket)
        campaign.start()
        yield campaign
        campaign.applications.stop()
        for site in campaign.sites.both:
            for process in (*site.hosts(), campaign.prometheus):
                process.stop()
    scratch.end(request.session.testsfailed > 0)


@pytest.mark.parametrize("step", STEPS, ids=[f"{number} {step.__name__}" for number, step in enumerate(STEPS, 1)])
def test_the_alarms_are_right(campaign, step):
    if step in OPERATIONS:
        step(campaign)
        campaign.check_no_alarm()
        return
    for site, pattern in step(campaign):
        campaign.wait_for_health(site, pattern, 300 if step in troubles.SLOW else 60)
    campaign.recover()


def test_the_applications_have_lost_nothing_and_the_backups_are_intact(campaign):
    campaign.applications.check_results(campaign.sites.active)
    for site in campaign.sites.both:
        site.command("topic", "backup", *site.store(), "--verify")
        site.command("backup", *site.store(), "--download", site.home / "archive")


if __name__ == "__main__":
    sys.argv.insert(1, "--exitfirst")  # a later step would only meet what the failed one has left
    sys.exit(run_pytest(__file__))
