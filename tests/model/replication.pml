/* The replication of one partition with three replicas and min.insync.replicas=2.
 * docs/internals/testing.md says what is left out and how to replay a trail; replication_test.py has the configurations.
 *
 * These abstractions keep the search small, and leave the number of restarts and elections unbounded:
 * - The n-th record written is bit n, and a log is the set of its records, including those below its start offset.
 *   Records are written in the order of (epoch, offset), so the more recent of two logs is the greater number, their
 *   common prefix is their intersection, and no epoch is stored.
 * - A broker that is down is one that takes no steps. A restart only ends its registration, and each election chooses
 *   which brokers are present.
 * - The leader learns a follower's position at once, except that it keeps the last one of a follower that must
 *   truncate to repair.
 * - Nothing depends on time or on the network. The leader may remove any follower at any step, which covers a silent one
 *   (B49). The controller may elect any unchanged member, which covers the handover from an isolated leader (B50). A
 *   leader that stops because it has heard of its successor (B51) is one that takes no steps.
 * - Only the leader stores a high watermark. In an election at most one replica, the informed one, knows what is
 *   committed; the others know only their start offsets.
 * - Replicas are interchangeable, so the current or last leader is kept in slot 0, and the other two are sorted.
 * - A run ends when a loss is listed.
 */

/* ---- Settings: each is read from the environment variable MODEL_name, and is 0 by default ---- */

#define SETTINGS(X) \
  /* Bounds and events */ \
  X(writes)                 /* records that are written, at most 4 */ \
  X(deletions)              /* the highest start offset */ \
  X(faults)                 /* disk faults in a run, of the following kinds */ \
  X(old_disk)               /* a broker restarts with an earlier copy of its disk, and recognizes it */ \
  X(unrecognized_disk)      /* the same, unrecognized */ \
  X(old_branch)             /* an old disk may bring back records that were truncated since */ \
  X(corruption)             /* a record becomes unreadable */ \
  X(lost_segment)           /* a broker restarts without its first segment */ \
  X(isolation)              /* a leader that is alone in the ISR resigns because nobody reaches it (B50) */ \
  X(full_disk)              /* a replica drops expired records for itself */ \
  X(restore)                /* the ensemble is restored from a backup, once */ \
  X(restore_with_absent)    /* a replica that is neither in sync nor eligible may miss the recovery */ \
  X(restore_equal_logs)     /* the restore finds three equal logs, and disks fail only after it */ \
  X(upgrade)                /* the run begins without an agreed start offset */ \
  X(wait_for_ever)          /* synod.absent.replica.wait.ms never ends */ \
  /* Other rules for the start offset */ \
  X(follow_leader_start)    /* followers adopt the start of the leader's own log */ \
  X(lead_before_start)      /* a new leader serves before it has applied the agreed start */ \
  X(expire_by_own_clock)    /* with full_disk: the records need not have expired */ \
  X(first_start_of_leader)  /* the first agreed value is the leader's log start */ \
  X(first_start_highest)    /* it is the highest log start in the ISR */ \
  X(first_start_when_alone) /* a sole ISR member may choose it */ \
  X(recover_log_start)      /* a recovery takes the highest actual log start */ \
  X(recover_backup_start)   /* it takes the value in the backup */ \
  X(recover_lowest_start)   /* it takes the lowest stored value */ \
  X(answer_with_two_copies) /* DeleteRecords is not answered while only the leader has stored the value */ \
  X(join_without_start)     /* before the upgrade, a follower joins the ISR without the leader's start (B34) */ \
  /* Other rules for old disks, the ISR and repairs */ \
  X(forget_outdated)        /* a second restart clears the mark of an old disk */ \
  X(outdated_leads_at_once) /* a sole member without a stored position leads without a report, even if it is marked */ \
  X(outdated_only_reaches)  /* a marked sole member proves its log with any later epoch, not with that of alone_at */ \
  X(commit_past_zero)       /* a stored position of 0 that is in flight does not hold the high watermark */ \
  X(no_eligible) \
  X(commit_while_eligible) \
  X(eligible_below_epoch_start) /* a resigning leader stays eligible although its high watermark may be behind */ \
  X(repair_by_truncation)   /* instead of in place */ \
  X(eligible_keep_damage)   /* eligible replicas do not truncate to repair */ \
  /* Mechanisms that can be removed */ \
  X(no_sole_member_check)   /* a sole member need not reach alone_at */ \
  X(no_log_at_position)     /* reaching alone_at proves nothing about another replica */ \
  X(no_better_outsider)     /* a replica that is neither in sync nor eligible never replaces the chosen one */ \
  X(no_disqualification)    /* neither eligible_offset nor a high watermark shows that a log is outdated */ \
  X(no_refetch_after_removal) /* a removed follower may rejoin on its last position */ \
  X(no_recovered_isr)       /* a recovery puts only the leader into the ISR */ \
  /* Properties. A violation of an ignored one ends the run without an error. */ \
  X(tolerated_faults)       /* no loss may be listed after this many disk faults or fewer */ \
  X(excuse_requested)       /* a leader may lack records above the agreed start if they expired or were to be deleted */ \
  X(check_before_upgrade)   /* deleted records must not return before the upgrade either */ \
  X(ignore_silent_loss)     /* a new leader lacks an acknowledged record, and no loss is listed */ \
  X(ignore_erasure)         /* a replica erases an acknowledged record, unrequested, because of another replica */ \
  X(ignore_undeletion)      /* a leader serves a record whose deletion was answered */ \
  X(ignore_listing)         /* a loss is listed after no more than tolerated_faults */ \
  X(ignore_worse_choice)    /* a removed mechanism would have avoided or listed the loss in this comparison of logs */ \
  X(ignore_longer_wait)     /* it would have elected a complete log where the comparison now waits */

#define DECLARE(setting) hidden byte setting;
#define READ(setting) setting = getenv("MODEL_" #setting) ? atoi(getenv("MODEL_" #setting)) : 0;
SETTINGS(DECLARE)

/* ---- State. Sets of replicas are bit sets of slots. ---- */

#define LEADER 0
#define NOBODY 3
#define ALL 7

/* The partition's state in the ensemble. */
byte isr = ALL, eligible;
byte unchanged = ALL;       /* the members, also joining ones, whose registration is the one in the state */
byte alone_offset;          /* alone_at: its offset, */
byte alone_log;             /* and the log up to it, or 0 if it has no epoch */
byte eligible_offset;
bool start_is_agreed;
byte agreed_start;
byte vouched_from;          /* after a recovery, only a log at least this recent vouches for its high watermark */

/* The leader's memory. */
byte high_watermark, epoch_start;
byte next_isr;              /* the change in flight, or 0 */
byte next_alone_offset, next_alone_log, next_eligible_offset;
byte matching;              /* followers whose logs do not diverge */
byte position[3];           /* their fetch offsets */
byte stale;                 /* followers that have not fetched since they were damaged */
byte removed;               /* those of them that were removed from the ISR meanwhile */

/* The disks. */
byte records[3];
byte log_start[3];
byte stored_start[3];       /* the last agreed value that was applied */
byte unreadable[3];         /* records at or above log_start */
byte headless;              /* replicas whose unreadable records are missing first segments */
byte outdated;              /* replicas that have recognized an old disk */

/* History, which no broker can read. */
byte written, acknowledged, faults_so_far;
byte requested_start;       /* records below it have expired, or a client asked to delete them */
byte answered_start;
byte abandoned[3];          /* the log before its last truncation, which an old disk may bring back */
bool restored, ended;

/* Choices within one step; 0 between steps. */
byte present, informed, candidates, chosen, kept;
bool lists_loss;
byte holders;

/* Constant tables, and scratch variables that do not outlive a d_step. */
hidden byte size[16], prefixes[16 * 5];
hidden byte name[3];        /* of the replica in each slot; meaningful only in a replay */
hidden byte i, j, k, scratch, value, newest;
hidden byte damaged, sound, complete, at_position, better, two_logs, may_go_on, absent, waits, pass, harm, full_harm, full_leads;

#define only(r) (1 << (r))
#define has(set, r) (((set) >> (r)) & 1)
#define larger(a, b) ((a) > (b) -> (a) : (b))
#define smaller(a, b) ((a) < (b) -> (a) : (b))
#define below(log, offset) prefixes[(log) * 5 + (offset)]
#define from(log, offset) ((log) & ~below(log, offset))
#define log_end(r) size[records[r]]
#define is_empty(r) (log_end(r) == log_start[r])
#define actual_start(r) (log_start[r] + (has(headless, r) -> size[unreadable[r]] : 0))
#define readable(r) (from(records[r], log_start[r]) & ~unreadable[r])
#define before_damage(r) (records[r] & (below(unreadable[r], 1) - 1))
/* A log that is repaired in place counts as whole, for its leader and in an election. */
#define counts_as_damaged(r) (repair_by_truncation && unreadable[r] != 0)
#define reported(r) (repair_by_truncation -> before_damage(r) : records[r])
#define committed_end(r) size[records[r] & acknowledged]
#define leading has(unchanged, LEADER)
#define sole_member (size[isr] == 1)
#define may_fail (faults_so_far < faults && (restored || !restore_equal_logs))

#define when(condition, action) if :: (condition) -> action :: else -> skip fi
#define each(r) for (r : 0 .. 2)
#define require(condition, ignored) when(!(condition), ended = true; assert(ignored))

/* ---- Logs ---- */

/* Replica r erases everything below `offset` on another's word. If nothing is left, it restarts empty there. */
inline raise_start(r, offset) {
  if
  :: offset > log_start[r] ->
    require((below(records[r], offset) & readable(r) & from(acknowledged, requested_start)) == 0, ignore_erasure);
    when(log_end(r) <= offset, records[r] = below(acknowledged, offset));
    log_start[r] = offset;
    unreadable[r] = unreadable[r] & from(records[r], offset)
  :: else -> skip
  fi
}

inline apply_agreed_start(r) {
  raise_start(r, agreed_start);
  stored_start[r] = larger(stored_start[r], agreed_start)
}

inline truncate(r, remaining) {
  abandoned[r] = records[r];
  records[r] = remaining;
  when(log_end(r) <= log_start[r], records[r] = below(acknowledged, log_start[r]));
  unreadable[r] = unreadable[r] & from(records[r], log_start[r])
}

/* ---- After every step ---- */

#define swap_values(array, a, b) scratch = array[a]; array[a] = array[b]; array[b] = scratch
#define swap_members(set, a, b) set = set ^ ((has(set, a) ^ has(set, b)) * (only(a) | only(b)))
inline swap_slots(a, b) {
  swap_values(records, a, b); swap_values(log_start, a, b); swap_values(stored_start, a, b);
  swap_values(unreadable, a, b); swap_values(abandoned, a, b); swap_values(position, a, b); swap_values(name, a, b);
  swap_members(isr, a, b); swap_members(eligible, a, b); swap_members(unchanged, a, b); swap_members(next_isr, a, b);
  swap_members(matching, a, b); swap_members(stale, a, b); swap_members(removed, a, b);
  swap_members(headless, a, b); swap_members(outdated, a, b)
}

#define sort_key(r) (records[r] | has(isr, r) << 4 | has(unchanged, r) << 5 | has(eligible, r) << 6 | \
                     has(next_isr, r) << 7 | has(outdated, r) << 8 | log_start[r] << 9 | unreadable[r] << 12)
#define forget_change next_isr = 0; next_alone_offset = 0; next_alone_log = 0; next_eligible_offset = 0

/* DeleteRecords is answered as early as the rules allow. A replica without the value may be down unless it is unchanged. */
inline answer_deletions() {
  if
  :: start_is_agreed && agreed_start > answered_start ->
    value = 0;
    each(i) { when(stored_start[i] >= agreed_start, value = value | only(i)) }
    when((unchanged & ~value) == 0 && (size[value] >= 2 || !answer_with_two_copies),
         answered_start = agreed_start; printf("DeleteRecords below %d is answered\n", answered_start))
  :: !start_is_agreed ->
    value = requested_start;
    each(i) { when(has(isr | next_isr | eligible, i), value = smaller(value, log_start[i])) }
    answered_start = larger(answered_start, value)
  :: else -> skip
  fi
}

/* Derives the leader's view, and clears what no later step reads. */
inline settle() {
  d_step {
    present = 0; informed = 0; candidates = 0; chosen = 0; kept = 0; lists_loss = false; holders = 0;
    if
    :: leading ->
      answer_deletions();
      if
      :: start_is_agreed || check_before_upgrade -> require(log_start[LEADER] >= answered_start, ignore_undeletion)
      :: else -> ended = ended || log_start[LEADER] < answered_start
      fi
    :: else -> forget_change; high_watermark = 0; epoch_start = 0; stale = 0
    fi;
    unchanged = unchanged & (isr | next_isr);
    outdated = outdated & ~(unchanged & isr);
    removed = removed & stale;
    matching = matching & stale;
    when(eligible == 0, eligible_offset = 0);
    each(i) {
      when(unreadable[i] == 0, headless = headless & ~only(i));
      when(!may_fail || !old_branch, abandoned[i] = 0);
      if
      :: has(stale, i) -> skip
      :: !has(stale, i) && leading && i != LEADER && (reported(i) & ~records[LEADER]) == 0 ->
        matching = matching | only(i); position[i] = size[reported(i)]
      :: else -> position[i] = 0
      fi
    }
    when(sort_key(1) < sort_key(2), swap_slots(1, 2));
    skip
  }
}

/* ---- The leader (broker/replication/leadership.cc) ---- */

#define confirms(r) (!has(isr | next_isr, r) || (has(unchanged & matching, r) && position[r] > high_watermark))
#define held_by_change (size[next_isr] == 1 && high_watermark >= next_alone_offset && \
                        !(commit_past_zero && next_alone_offset == 0))
#define may_commit (size[isr] >= 2 && (eligible == 0 || commit_while_eligible) && high_watermark < log_end(LEADER) && \
                    confirms(1) && confirms(2) && !held_by_change)

#define has_leader_start(r) (start_is_agreed || join_without_start || log_start[r] >= smaller(log_start[LEADER], requested_start))
#define may_join(r) (has(matching, r) && position[r] >= larger(high_watermark, epoch_start) && has_leader_start(r) && \
                     (!has(removed, r) || position[r] >= log_end(LEADER) || no_refetch_after_removal))
#define keeps_role (unreadable[LEADER] == 0 || (!repair_by_truncation && (unreadable[LEADER] & from(records[LEADER], high_watermark)) == 0))
/* Any follower may be removed at any time, but not by a leader that wants to resign. */
#define may_propose(wanted) (next_isr == 0 && (wanted != isr || (eligible != 0 && !sole_member)) && \
                             (keeps_role || (isr & ~wanted) == 0) && \
                             (!has(wanted & ~isr, 1) || may_join(1)) && (!has(wanted & ~isr, 2) || may_join(2)))

inline propose(wanted) {
  d_step {
    may_propose(wanted) ->
    next_isr = wanted;
    unchanged = unchanged | (wanted & ~isr);
    if
    :: size[wanted] == 1 ->
      next_alone_offset = log_end(LEADER);
      next_alone_log = (is_empty(LEADER) -> 0 : records[LEADER]);
      next_eligible_offset = high_watermark
    :: else -> skip
    fi;
    printf("%c proposes the ISR %c%c%c\n", name[0], name[0], (has(wanted, 1) -> name[1] : '-'), (has(wanted, 2) -> name[2] : '-'))
  }
}

inline store_change() {
  removed = removed | (isr & ~next_isr);
  eligible = (size[next_isr] == 1 && !no_eligible -> (eligible | isr) & ~next_isr : 0);
  isr = next_isr;
  alone_offset = next_alone_offset; alone_log = next_alone_log; eligible_offset = next_eligible_offset;
  forget_change;
  printf("the ensemble stores the change\n")
}

#define known_committed larger(high_watermark, eligible_offset)
#define may_inherit(r) (has(eligible & matching, r) && position[r] >= known_committed)
/* The heirs are all other members or, if there is none, eligible replicas that have fetched. Replicas stay eligible next
 * to a single heir only if its position covers what earlier leaders may have committed. */
#define knows_committed (known_committed >= epoch_start || eligible_below_epoch_start)
inline resign(heirs) {
  d_step {
    next_isr == 0 && (unreadable[LEADER] != 0 || (isolation && sole_member)) &&
    (sole_member -> (!has(heirs, 1) || may_inherit(1)) && (!has(heirs, 2) || may_inherit(2)) : isr == (heirs | only(LEADER))) ->
    isr = heirs;
    alone_offset = (size[heirs] == 1 -> known_committed : 0);
    alone_log = (alone_offset >= epoch_start -> below(records[LEADER], alone_offset) : 0);
    eligible = (alone_offset > 0 && knows_committed && !no_eligible -> (eligible | only(LEADER)) & ~heirs : 0);
    eligible_offset = alone_offset;
    unchanged = unchanged & ~only(LEADER);
    printf("%c resigns\n", name[LEADER])
  }
}

/* From now on, records that a replica lacks above the agreed value are damage. */
inline agree_on_first_start() {
  agreed_start = log_start[LEADER];
  each(i) {
    when(has(isr, i) && !first_start_of_leader,
         agreed_start = (first_start_highest -> larger(agreed_start, log_start[i]) : smaller(agreed_start, log_start[i])))
  }
  each(i) {
    if
    :: log_start[i] > agreed_start ->
      unreadable[i] = below(records[i], log_start[i]) & from(records[i], agreed_start);
      headless = headless | only(i);
      log_start[i] = agreed_start
    :: else -> skip
    fi
  }
  start_is_agreed = true;
  printf("%c sets the first agreed start, %d\n", name[LEADER], agreed_start)
}

proctype leader() {
  do
  :: atomic {
      !ended && leading ->
      if
      :: d_step {
          written < writes ->
          records[LEADER] = records[LEADER] | only(written);
          written++;
          printf("%c writes record %d at offset %d\n", name[LEADER], written, log_end(LEADER) - 1)
        }
      :: d_step {
          may_commit ->
          high_watermark++;
          acknowledged = acknowledged | below(records[LEADER], high_watermark);
          printf("%c commits offset %d\n", name[LEADER], high_watermark - 1)
        }
      :: propose(1) :: propose(3) :: propose(5) :: propose(7)
      :: d_step { next_isr != 0 -> store_change() }
      :: resign(2) :: resign(4) :: resign(6)
      :: d_step { /* retention or DeleteRecords */
          start_is_agreed && next_isr == 0 && agreed_start < smaller(high_watermark, deletions) ->
          agreed_start++;
          requested_start = larger(requested_start, agreed_start);
          printf("%c raises the agreed start to %d\n", name[LEADER], agreed_start)
        }
      :: d_step { /* the same before the upgrade */
          !start_is_agreed && log_start[LEADER] < smaller(high_watermark, deletions) ->
          log_start[LEADER]++;
          requested_start = larger(requested_start, log_start[LEADER]);
          printf("%c raises its own start to %d\n", name[LEADER], log_start[LEADER])
        }
      :: d_step {
          !start_is_agreed && next_isr == 0 && isr == unchanged && (!sole_member || first_start_when_alone) ->
          agree_on_first_start()
        }
      :: else -> skip
      fi;
      settle()
    }
  od
}

/* ---- Every replica (broker/replication/follower.cc) ---- */

#define next_record(r) below(records[LEADER] & ~records[r], 1)
#define diverges(r) ((records[r] & ~records[LEADER]) != 0 && (unreadable[r] == 0 || !repair_by_truncation))
/* The follower gets a placeholder for a record that its leader cannot read. */
#define can_pass(r) (!repair_by_truncation && (next_record(r) & unreadable[LEADER]) != 0 && (keeps_role || sole_member))
#define can_copy(r) (!counts_as_damaged(r) && (records[r] & ~records[LEADER]) == 0 && \
                     ((next_record(r) & readable(LEADER)) != 0 || can_pass(r)))
/* Before the upgrade followers adopt the leader's start. Runs in which that already erases too much are left out. */
#define start_to_follow (follow_leader_start -> actual_start(LEADER) : \
                         (start_is_agreed -> 0 : smaller(log_start[LEADER], requested_start)))
#define intact_elsewhere(r) (unreadable[r] & (readable(0) | readable(1) | readable(2)))

/* Raises `kept` to any value up to `highest`. Spin does not allow a loop to end directly at a d_step. */
#define choose_offset(highest) do :: kept < highest -> kept++ :: break od; skip

inline restart(r) {
  unchanged = unchanged & ~only(r);
  stale = stale & ~only(r);
  when(forget_outdated, outdated = outdated & ~only(r))
}

inline put_back_old_disk(r) {
  if :: chosen = records[r] :: abandoned[r] != 0 -> chosen = abandoned[r] fi;
  choose_offset(size[chosen]);
  d_step {
    restart(r);
    faults_so_far++;
    records[r] = below(chosen, kept);
    log_start[r] = 0; stored_start[r] = 0; unreadable[r] = 0;
    printf("%c restarts with an old disk that ends at offset %d\n", name[r], kept)
  }
  if
  :: old_disk -> outdated = outdated | only(r)
  :: unrecognized_disk -> outdated = outdated & ~only(r); printf("  and does not recognize it\n")
  fi
}

inline corrupt_record(r) {
  kept = log_start[r];
  choose_offset(log_end(r) - 1);
  d_step {
    faults_so_far++;
    unreadable[r] = below(from(records[r], kept), 1);
    when(repair_by_truncation, stale = stale | (matching & only(r)));
    printf("%c finds offset %d corrupt\n", name[r], kept)
  }
}

proctype replica(byte me) {
  do
  :: atomic {
      !ended ->
      if
      :: d_step {
          leading && me != LEADER && (diverges(me) || can_copy(me) || has(stale, me)) ->
          stale = stale & ~only(me);
          if
          :: diverges(me) ->
            require((readable(me) & ~records[LEADER] & from(acknowledged, requested_start)) == 0, ignore_erasure);
            truncate(me, records[me] & records[LEADER])
          :: can_copy(me) ->
            unreadable[me] = unreadable[me] | (next_record(me) & unreadable[LEADER]);
            records[me] = records[me] | next_record(me)
          :: else -> skip
          fi;
          printf("%c fetches; its log ends at offset %d\n", name[me], log_end(me))
        }
      :: d_step {
          leading && me != LEADER && log_start[me] < start_to_follow ->
          value = start_to_follow;
          printf("%c adopts the leader's start, %d\n", name[me], value);
          raise_start(me, value);
          skip
        }
      :: d_step {
          stored_start[me] < agreed_start ->
          printf("%c applies the agreed start, %d\n", name[me], agreed_start);
          apply_agreed_start(me)
        }
      :: d_step {
          !repair_by_truncation && unreadable[me] != 0 && intact_elsewhere(me) != 0 ->
          unreadable[me] = unreadable[me] & ~intact_elsewhere(me);
          printf("%c repairs its log in place\n", name[me])
        }
      :: d_step {
          repair_by_truncation && unreadable[me] != 0 && leading && !has(isr, me) && !(eligible_keep_damage && has(eligible, me)) ->
          truncate(me, before_damage(me));
          printf("%c truncates its damaged log to offset %d\n", name[me], log_end(me))
        }
      :: d_step {
          full_disk && unreadable[me] == 0 && log_start[me] < smaller(committed_end(me), deletions) ->
          log_start[me]++;
          when(!expire_by_own_clock, requested_start = larger(requested_start, log_start[me]));
          printf("%c drops the records below offset %d for itself\n", name[me], log_start[me])
        }
      :: d_step {
          has(unchanged | stale, me) || (forget_outdated && has(outdated, me)) ->
          restart(me);
          printf("%c restarts\n", name[me])
        }
      :: d_step { /* a later segment remains */
          lost_segment && may_fail && unreadable[me] == 0 && log_start[me] < smaller(committed_end(me), log_end(me) - 1) ->
          restart(me);
          faults_so_far++;
          if
          :: start_is_agreed -> unreadable[me] = below(readable(me), 1); headless = headless | only(me)
          :: else -> log_start[me]++
          fi;
          printf("%c restarts without its first segment\n", name[me])
        }
      :: (old_disk || unrecognized_disk) && may_fail -> put_back_old_disk(me)
      :: corruption && may_fail && unreadable[me] == 0 && !is_empty(me) -> corrupt_record(me)
      :: else -> skip
      fi;
      settle()
    }
  od
}

/* ---- The comparison of logs (broker/controller/comparison_rule.cc) ---- */

#define is_older(a, b) (is_empty(a) || is_empty(b) || records[a] == records[b] -> \
                        2 * log_end(a) + !counts_as_damaged(a) < 2 * log_end(b) + !counts_as_damaged(b) : records[a] < records[b])
#define known_high_watermark(r) (r == informed -> committed_end(r) : log_start[r])
#define vouched(r) (vouched_from > 0 && (is_empty(r) || records[r] < vouched_from) -> 0 : known_high_watermark(r))
#define reaches_position(r) (log_end(r) >= alone_offset && (is_empty(r) || records[r] >= alone_log))
#define covers(r, log, offset) (vouched(r) >= offset || (log_end(r) >= offset && (log & ~records[r]) == 0))
#define proves_itself(r) (eligible != 0 && (outdated_only_reaches || (alone_log & ~records[r]) == 0))
/* A record that is merely unreadable is not lacking: the leader repairs it, resigns or lists it. */
#define held(r) (start_is_agreed -> from(records[r], log_start[r]) : records[r])
#define lacks_records(r) \
  ((from(acknowledged, (excuse_requested || !start_is_agreed -> requested_start : agreed_start)) & ~held(r)) != 0)
/* The first pass of a comparison uses every mechanism, for reference. */
#define is_removed(setting) (setting && pass == 2)

/* Narrows `candidates` to the most recent logs; `newest` is one of them. */
inline keep_most_recent() {
  newest = NOBODY;
  each(i) { when(has(candidates, i) && (newest == NOBODY || is_older(newest, i)), newest = i) }
  each(i) { when(has(candidates, i) && is_older(i, newest), candidates = candidates & ~only(i)) }
}

/* The members and eligible replicas, without those that are known to be outdated. */
inline find_holders() {
  holders = isr | eligible;
  value = (sole_member -> eligible_offset : 0);
  each(i) { when(has(present & ~damaged, i), value = larger(value, vouched(i))) }
  each(i) {
    if
    :: !has(present, i) -> scratch = false
    :: has(present, i) && isr == only(i) ->
      scratch = (is_removed(no_sole_member_check) -> has(outdated, i) :
                 !reaches_position(i) || (has(outdated, i) && !proves_itself(i)))
    :: else -> scratch = has(outdated, i) || (log_end(i) < value && !is_removed(no_disqualification))
    fi;
    when(scratch, holders = holders & ~only(i))
  }
}

inline find_logs_at_position() {
  at_position = 0;
  if
  :: sole_member && alone_offset > 0 && (eligible | (isr & present)) != 0 && !is_removed(no_log_at_position) ->
    each(i) { when(has(sound, i) && reaches_position(i), at_position = at_position | only(i)) }
    scratch = (at_position == 0 -> present & ~damaged : 0);
    each(i) { when(has(scratch, i) && covers(i, alone_log, alone_offset), at_position = at_position | only(i)) }
  :: else -> skip
  fi
}

inline prefer_better_outsider() {
  better = 0;
  value = (is_empty(newest) -> 0 : records[newest]);
  each(i) {
    when(has(present & ~damaged & ~(isr | eligible), i) && is_older(newest, i) && actual_start(i) >= actual_start(newest) &&
         covers(i, value, log_end(newest)), better = better | only(i))
  }
  /* Two outsiders may qualify. */
  when(better != 0, candidates = better; keep_most_recent())
}

/* Sets `candidates`, which is empty if the partition waits, and `lists_loss`. */
inline compare_logs() {
  find_holders();
  complete = holders & present;
  sound = complete & ~damaged;
  two_logs = sound != 0 && size[(isr | eligible) & present & ~damaged] >= 2;
  find_logs_at_position();
  lists_loss = false; waits = false; better = false;
  if
  :: sole_member && (complete & isr) != 0 -> candidates = isr
  :: !sole_member && two_logs -> candidates = sound
  :: else ->
    if
    :: at_position != 0 && eligible == 0 -> candidates = at_position; lists_loss = true
    :: at_position == 0 && complete == 0 -> candidates = present; lists_loss = true; waits = present != ALL
    :: else ->
      absent = holders & ~present;
      may_go_on = !wait_for_ever && size[present] >= 2;
      scratch = two_logs || at_position != 0;
      waits = (scratch -> !may_go_on && (absent & isr) != 0 : absent != 0 && !(may_go_on && sound != 0));
      candidates = (at_position != 0 -> at_position : (sound != 0 && (scratch || absent != 0) -> sound : complete));
      better = at_position == 0 && !is_removed(no_better_outsider)
    fi
  fi;
  keep_most_recent();
  when(better, prefer_better_outsider());
  when(waits, candidates = 0)
}

inline compare_with_and_without_mechanisms() {
  damaged = 0;
  each(j) { when(has(present, j) && !lead_before_start, apply_agreed_start(j)); when(counts_as_damaged(j), damaged = damaged | only(j)) }
  k = (no_sole_member_check || no_log_at_position || no_better_outsider || no_disqualification -> 1 : 2);
  for (pass : k .. 2) {
    compare_logs();
    harm = 0;
    each(j) { when(has(candidates, j) && lacks_records(j), harm = (lists_loss -> 1 : 2)) }
    when(pass == k, full_harm = harm; full_leads = candidates != 0)
  }
  require(harm <= full_harm, ignore_worse_choice);
  require(candidates != 0 || !full_leads || full_harm > 0, ignore_longer_wait);
  /* The other properties still apply to this election. */
  ended = ended && candidates == 0
}

/* ---- The controller (broker/controller/election.cc and recovery_rule.cc) ---- */

#define choose_candidate \
  if :: has(candidates, 0) -> chosen = 0 :: has(candidates, 1) -> chosen = 1 :: has(candidates, 2) -> chosen = 2 fi

/* A restarted member is removed if two members remain, and becomes eligible if it is present. */
inline elect_unchanged_member() {
  candidates = isr & unchanged;
  choose_candidate;
  if :: informed = NOBODY :: acknowledged != 0 -> informed = chosen fi;
  if :: size[candidates] == 2 && isr == ALL && !no_eligible -> eligible = eligible | (isr & ~candidates) :: skip fi;
  when(size[candidates] >= 2, isr = candidates)
}

#define leads_at_once (sole_member && alone_offset == 0 && (isr & present) != 0 && ((isr & outdated) == 0 || outdated_leads_at_once))

inline elect_restarted_replica() {
  if :: present = 1 :: present = 2 :: present = 3 :: present = 4 :: present = 5 :: present = 6 :: present = 7 fi;
  if
  :: informed = NOBODY
  :: has(present, 0) && committed_end(0) > 0 -> informed = 0
  :: has(present, 1) && committed_end(1) > 0 -> informed = 1
  :: has(present, 2) && committed_end(2) > 0 -> informed = 2
  fi;
  d_step {
    if
    :: leads_at_once -> candidates = isr; holders = isr
    :: else -> compare_with_and_without_mechanisms()
    fi;
    printf("the controller hears from %c%c%c\n", (has(present, 0) -> name[0] : '-'), (has(present, 1) -> name[1] : '-'),
           (has(present, 2) -> name[2] : '-'))
  }
  if
  :: candidates == 0 -> chosen = NOBODY
  :: else ->
    choose_candidate;
    d_step {
      if
      :: !has(isr & holders, chosen) ->
        isr = only(chosen);
        eligible = (no_eligible -> 0 : holders);
        alone_offset = log_end(chosen);
        alone_log = (is_empty(chosen) -> 0 : records[chosen])
      :: else -> skip
      fi;
      skip
    }
  fi
}

/* The last leader leads again (K12). If it is outdated or damaged, an operator accepts a loss. */
inline recover_after_restore() {
  if
  :: present = ALL
  :: restore_with_absent && !has(isr | eligible, 1) -> present = 5
  :: restore_with_absent && !has(isr | eligible, 2) -> present = 3
  fi;
  d_step {
    value = (recover_lowest_start -> agreed_start : 0);
    each(j) {
      scratch = (recover_log_start -> actual_start(j) : stored_start[j]);
      when(has(present, j) && !recover_backup_start, value = (recover_lowest_start -> smaller(value, scratch) : larger(value, scratch)))
    }
    agreed_start = value;
    printf("the ensemble is restored, and recovers the start %d\n", agreed_start);
    each(j) { when(has(present, j), apply_agreed_start(j)) }
    lists_loss = has(outdated, LEADER) || counts_as_damaged(LEADER);
    candidates = (lists_loss -> present : only(LEADER));
    keep_most_recent();
    chosen = newest;
    isr = only(chosen);
    each(j) { when(has(present, j) && records[j] == records[chosen] && !counts_as_damaged(j) && !no_recovered_isr, isr = isr | only(j)) }
    unchanged = isr;
    eligible = 0; alone_offset = 0; alone_log = 0;
    informed = NOBODY;
    vouched_from = only(written);
    restored = true
  }
}

inline begin_epoch() {
  when(!lead_before_start, apply_agreed_start(chosen));
  printf("%c leads; its log has the offsets from %d to before %d\n", name[chosen], log_start[chosen], log_end(chosen));
  if
  :: lists_loss ->
    printf("a loss is listed\n");
    require(faults_so_far > tolerated_faults, ignore_listing);
    ended = true
  :: else -> require(!lacks_records(chosen), ignore_silent_loss)
  fi;
  when(chosen != LEADER || !leading, high_watermark = known_high_watermark(chosen));
  high_watermark = larger(high_watermark, log_start[chosen]);
  epoch_start = log_end(chosen);
  forget_change;
  stale = 0;
  unchanged = (unchanged & isr) | only(chosen);
  eligible = eligible & ~only(chosen);
  swap_slots(LEADER, chosen)
}

/* An unchanged member may be elected at any time, as in a preferred election. */
proctype controller() {
  do
  :: atomic {
      !ended ->
      if
      :: (isr & unchanged) != 0 -> elect_unchanged_member()
      :: (isr & unchanged) == 0 -> elect_restarted_replica()
      :: restore && !restored && start_is_agreed && (!restore_equal_logs || (records[0] == records[1] && records[1] == records[2])) ->
        recover_after_restore()
      fi;
      d_step { when(chosen != NOBODY, begin_epoch()); skip }
      settle()
    }
  od
}

init {
  atomic {
    c_code { SETTINGS(READ) };
    d_step {
      assert(writes >= 1 && writes <= 4 && deletions <= writes);
      for (i : 0 .. 15) {
        size[i] = has(i, 0) + has(i, 1) + has(i, 2) + has(i, 3);
        scratch = i;
        for (j : 0 .. 4) { below(i, j) = i & ~scratch; scratch = scratch & (scratch - 1) }
      }
      each(i) { name[i] = 'A' + i }
      start_is_agreed = !upgrade
    }
    settle();
    run leader(); run controller(); run replica(0); run replica(1); run replica(2)
  }
}
