"""Searches replication.pml exhaustively with Spin: the rules must keep its properties, and each variant must break the intended one.

A configuration is a list of the model's settings, where NAME means NAME=1. The verifier reads them from the environment, so it is compiled
once. SYNOD_MODEL_BOUNDS=small leaves out the configurations of LARGE.
"""
import os
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass

import pytest

from tests import ROOT
from tests.harness.pytest_suite import run_pytest

MODEL = ROOT / "tests/model/replication.pml"
PROPERTIES = {"silent_loss", "erasure", "undeletion", "listing", "worse_choice", "longer_wait"}

ONE_FAULT = "faults=1 tolerated_faults=1"  # nothing is lost, and no loss is listed
TWO_FAULTS = "faults=2 tolerated_faults=1"  # the second may lose records, but only with a listed loss
SIMPLER_RULES = ("no_sole_member_check no_log_at_position no_better_outsider no_disqualification no_refetch_after_removal "
                 "ignore_longer_wait ignore_worse_choice")

SOUND = {
    "restarts": "writes=3",
    "deletions": "writes=2 deletions=2",
    "old_disk": f"writes=2 deletions=1 {ONE_FAULT} old_disk",
    "two_old_disks": f"writes=2 {TWO_FAULTS} old_disk old_branch",
    "unrecognized_disk_if_absent_replicas_are_awaited": "writes=2 deletions=1 faults=1 unrecognized_disk wait_for_ever",
    "corruption": f"writes=2 deletions=1 {ONE_FAULT} corruption",
    "lost_segment": f"writes=2 deletions=1 {ONE_FAULT} lost_segment",
    "two_faults_of_any_recognized_kind": f"writes=2 {TWO_FAULTS} old_disk corruption lost_segment",
    "corruption_in_all_replicas": "writes=2 faults=3 tolerated_faults=3 corruption",
    "isolated_leader": "writes=2 isolation",
    # The cut is the first fault, so the old disk is the second.
    "isolated_leader_and_old_disk": "writes=2 faults=1 tolerated_faults=0 old_disk isolation",
    "full_disk": "writes=2 deletions=1 full_disk excuse_requested",
    "upgrade": f"writes=2 deletions=1 upgrade {ONE_FAULT} lost_segment",
    "restore": "writes=2 deletions=1 restore",
    "restore_with_an_absent_replica": "writes=2 deletions=1 restore restore_with_absent excuse_requested",
    "restore_and_lost_segment": "writes=2 deletions=1 restore faults=1 lost_segment",
    "restore_and_old_disk": "writes=2 deletions=1 restore faults=1 old_disk answer_with_two_copies",
    "old_disk_after_a_restore": f"writes=2 restore restore_equal_logs {ONE_FAULT} old_disk",
    "simpler_rules_and_one_recognized_fault": f"writes=2 {ONE_FAULT} old_disk corruption lost_segment {SIMPLER_RULES}",
    "simpler_rules_and_restore": f"writes=2 restore faults=1 old_disk no_recovered_isr {SIMPLER_RULES}",
    # The control of the variant join_without_start.
    "join_with_start_before_the_upgrade": "writes=2 deletions=1 upgrade check_before_upgrade no_log_at_position ignore_longer_wait",
}

LARGE = {
    "three_records_and_deletions": "writes=3 deletions=2",
    "three_records_and_old_disk": f"writes=3 {ONE_FAULT} old_disk old_branch",
    "three_records_and_unrecognized_disk": "writes=3 faults=1 unrecognized_disk wait_for_ever",
    "three_records_and_corruption": f"writes=3 {ONE_FAULT} corruption",
    "three_records_and_restore": "writes=3 deletions=1 restore",
    "simpler_rules_and_two_old_disks": f"writes=2 {TWO_FAULTS} old_disk old_branch {SIMPLER_RULES}",
}

# Each has the property that it breaks, and its settings besides writes=2.
BROKEN = {
    # Rules that were rejected.
    "follow_the_leaders_own_start": ("erasure", "faults=1 lost_segment follow_leader_start"),
    "lead_before_applying_the_start": ("undeletion", "deletions=1 lead_before_start"),
    "expire_by_own_clock": ("silent_loss", "deletions=1 full_disk excuse_requested expire_by_own_clock"),
    "first_start_of_the_leader": ("erasure", "deletions=1 upgrade faults=1 lost_segment first_start_of_leader"),
    "first_start_is_the_highest": ("erasure", "deletions=1 upgrade faults=1 lost_segment first_start_highest"),
    "first_start_of_a_sole_member": ("erasure", "deletions=1 upgrade faults=1 lost_segment first_start_when_alone"),
    "recover_the_highest_log_start": ("erasure", "deletions=1 restore faults=1 lost_segment recover_log_start"),
    "recover_the_start_of_the_backup": ("undeletion", "deletions=1 restore excuse_requested recover_backup_start"),
    "recover_the_lowest_start": ("undeletion", "deletions=1 restore excuse_requested recover_lowest_start"),
    "join_without_start": ("undeletion", "deletions=1 upgrade check_before_upgrade no_log_at_position join_without_start"),
    "forget_an_old_disk_at_a_restart": ("silent_loss", "faults=1 old_disk forget_outdated"),
    "outdated_sole_member_with_a_later_epoch": ("silent_loss", "faults=1 old_disk old_branch outdated_only_reaches"),
    "outdated_sole_member_leads_at_once": ("silent_loss", "restore faults=1 old_disk outdated_leads_at_once"),
    "no_eligible_replicas": ("listing", f"{ONE_FAULT} old_disk no_eligible"),
    "resign_as_eligible_with_a_stale_high_watermark": ("silent_loss", "faults=1 old_disk isolation eligible_below_epoch_start"),
    "commit_while_replicas_are_eligible": ("silent_loss", "commit_while_eligible"),
    # Known faults of the brokers without an agreed start offset and repair in place.
    "repair_by_truncation": ("silent_loss", "faults=1 corruption repair_by_truncation"),
    "readmission_after_truncation": ("silent_loss", "faults=1 corruption repair_by_truncation eligible_keep_damage"),
    "commit_past_a_position_of_zero": ("silent_loss", "faults=1 old_disk commit_past_zero"),
    "log_at_the_position_has_missed_a_deletion": ("undeletion", "deletions=1 upgrade check_before_upgrade"),
    # Limits of the modelled rules.
    "unrecognized_disk_and_an_absent_replica": ("silent_loss", "faults=1 unrecognized_disk"),
    "unrecognized_disk_with_a_truncated_branch": ("silent_loss", "faults=1 unrecognized_disk old_branch wait_for_ever"),
    "two_unrecognized_disks": ("silent_loss", "faults=2 unrecognized_disk wait_for_ever"),
    "unrecognized_disk_and_restore": ("silent_loss", "restore faults=1 unrecognized_disk wait_for_ever"),
    "only_copy_of_the_start_on_an_old_disk": ("undeletion", "deletions=1 restore faults=1 old_disk"),
    "leader_has_dropped_expired_records": ("silent_loss", "deletions=1 full_disk"),
    "absent_replica_has_a_higher_start": ("silent_loss", "deletions=1 restore restore_with_absent"),
    # What each mechanism of the comparison is needed for.
    "unrecognized_disk_of_an_unchecked_sole_member": ("silent_loss", "faults=1 unrecognized_disk wait_for_ever no_sole_member_check"),
    "no_log_at_position_and_one_old_disk": ("longer_wait", "faults=1 old_disk no_log_at_position"),
    "no_log_at_position_and_two_old_disks": ("worse_choice", "faults=2 old_disk no_log_at_position"),
    "no_better_outsider_and_unrecognized_disk": ("worse_choice", "faults=1 unrecognized_disk no_better_outsider"),
    "no_recovered_isr_and_one_old_disk": ("listing", f"restore restore_equal_logs {ONE_FAULT} old_disk no_recovered_isr"),
    "no_disqualification_and_unrecognized_disk": ("worse_choice", "faults=1 unrecognized_disk no_disqualification"),
    "no_disqualification_and_truncation": ("worse_choice", "faults=1 corruption repair_by_truncation no_disqualification"),
}


class IncompleteSearch(Exception):
    pass


@dataclass
class Result:
    violated: str | None
    states: int
    replay: str  # the steps that lead to the violation


class Verifier:
    def __init__(self, directory):
        assert shutil.which("spin"), "spin is not on PATH; run scripts/packages.sh tests"
        self._directory = directory
        self._known = set(re.findall(r"^ +X\((\w+)\)", MODEL.read_text(encoding="utf-8"), re.MULTILINE))
        shutil.copy(MODEL, directory)
        # -o2 keeps Spin from taking write-only variables out of the state. Every step is atomic and touches shared state, so
        # partial-order reduction has nothing to remove.
        self._run(["spin", "-o2", "-a", MODEL.name])
        self._run(["gcc", "-O1", "-w", "-DSAFETY", "-DNOREDUCE", "-DNOCOMP", "-DMEMLIM=2048", "-o", "pan", "pan.c"])

    def search(self, configuration, depth=100_000):
        """Raises IncompleteSearch unless it has found a violation or visited every state."""
        settings = {name: value or "1" for name, _, value in (word.partition("=") for word in configuration.split())}
        if unknown := settings.keys() - self._known:
            raise ValueError(f"{MODEL.name} has no settings {sorted(unknown)}")
        variables = {f"MODEL_{name}": value for name, value in settings.items()}
        # -E: a run that has ended is no deadlock.
        output = self._run(["./pan", "-E", "-n", "-w22", f"-m{depth}"], variables)
        summary = re.search(r"^Full statespace search.*errors: (\d+)\s+(\d+) states, stored", output, re.MULTILINE | re.DOTALL)
        if summary is None:
            raise IncompleteSearch(output)
        states = int(summary[2])
        if violation := re.search(r"assertion violated ignore_(\w+)", output):
            steps = self._run(["./pan", "-S"], variables).partition("spin: trail ends")[0]
            return Result(violation[1], states, " ".join(f"{name}={value}" for name, value in variables.items()) + "\n" + steps)
        if summary[1] != "0" or re.search("Search not completed|depth too small|out of memory|MEMLIM", output):
            raise IncompleteSearch(output)
        return Result(None, states, "")

    def _run(self, command, variables=None):
        environment = {name: value for name, value in os.environ.items() if not name.startswith("MODEL_")} | (variables or {})
        done = subprocess.run(command, cwd=self._directory, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        assert done.returncode == 0, f"{' '.join(command)} exited with {done.returncode}:\n{done.stdout}"
        return done.stdout


@pytest.fixture(scope="module")
def verifier(tmp_path_factory):
    return Verifier(tmp_path_factory.mktemp("spin"))


SEARCHED = SOUND if os.environ.get("SYNOD_MODEL_BOUNDS") == "small" else SOUND | LARGE


@pytest.mark.parametrize("name", SEARCHED)
def test_the_properties_hold(verifier, name):
    result = verifier.search(SEARCHED[name])
    print(f"{name}: {result.states} states")
    assert result.violated is None, result.replay


@pytest.mark.parametrize("name", BROKEN)
def test_the_variant_breaks_its_property(verifier, name):
    intended, configuration = BROKEN[name]
    others = " ".join(f"ignore_{other}" for other in sorted(PROPERTIES - {intended}))
    result = verifier.search(f"writes=2 {configuration} {others}")
    print(f"{name}: {result.states} states")
    assert result.violated == intended
    assert f"assertion violated ignore_{intended}" in result.replay, "the trail does not lead to the violation"


def test_a_search_that_reaches_its_depth_limit_is_rejected(verifier):
    with pytest.raises(IncompleteSearch, match="depth too small"):
        verifier.search("writes=2", depth=50)


def test_a_misspelled_setting_is_rejected(verifier):
    with pytest.raises(ValueError, match="old_disks"):
        verifier.search("writes=2 faults=1 old_disks")


if __name__ == "__main__":
    sys.exit(run_pytest(__file__))
