#include "broker/tools/backup/writer.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"

namespace synod::topic_backup {
namespace {

constexpr size_t kPartitionsPerFetch = 1000;
constexpr absl::Duration kKeepByDefault = absl::Hours(14 * 24);

std::string About(const std::string& subject, const absl::Status& status) {
  return absl::StrCat(subject, ": ", status.message());
}

}  // namespace

bool Writer::IsIdleTooLong() const {
  return clock_.WallMillis() - active_ms_ > absl::ToInt64Milliseconds(kWriterIdleMax);
}

absl::Status Writer::Resume(Result* result) {
  active_ms_ = clock_.WallMillis();
  name_ = WriterName(active_ms_, static_cast<uint32_t>(random_.Next()));
  point_ = {};
  keep_.reset();
  runs_.clear();
  buffered_bytes_ = 0;
  SYNOD_ASSIGN_OR_RETURN(const std::vector<PointName> points, ListPoints(store_));
  if (points.empty()) return absl::OkStatus();
  absl::StatusOr<Point> newest = ReadPoint(store_, points.back());
  if (absl::IsDataLoss(newest.status())) {
    result->notes.push_back(absl::StrCat(newest.status().message(), "; copying all topics again"));
    newest = Point{.name = points.back()};
    // Any earlier point tells the cluster and the retention.
    for (auto name = points.rbegin() + 1; name != points.rend() && newest->cluster_id.empty(); ++name) {
      absl::StatusOr<Point> earlier = ReadPoint(store_, *name);
      if (absl::IsDataLoss(earlier.status())) continue;
      SYNOD_RETURN_IF_ERROR(earlier.status());
      newest->cluster_id = earlier->cluster_id;
      newest->keep_ms = earlier->keep_ms;
    }
  }
  SYNOD_ASSIGN_OR_RETURN(point_, std::move(newest));
  point_.next_series = 0;
  if (options_.full) point_.unfinished.clear();
  for (const auto* copies : {&point_.unfinished, &point_.topics}) {
    for (const auto& [topic, copy] : *copies) {
      if (!options_.full) runs_.try_emplace(topic, copy);
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<Writer::Result> Writer::Round(absl::Duration limit) {
  Result result;
  // If somebody has emptied the store, the chunks that the next point would name are gone too.
  if (intact_ && point_.name.time_ms > 0) intact_ = store_->Get(point_.name.ToString(), 1).ok();
  if (!intact_ || IsIdleTooLong()) {
    intact_ = false;
    SYNOD_RETURN_IF_ERROR(Resume(&result));
    intact_ = true;
  }
  std::set<std::string> groups;
  for (const auto& [topic, run] : runs_) {
    for (const auto& [group, offsets] : run.copy().groups) groups.insert(group);
  }
  const int64_t sampled_ms = clock_.WallMillis();
  SYNOD_ASSIGN_OR_RETURN(const Sample sample, source_.TakeSample(groups));
  if (!point_.cluster_id.empty() && point_.cluster_id != sample.cluster_id) {
    return absl::FailedPreconditionError(absl::StrCat(store_->Where(""), " holds backups of cluster ",
                                                      point_.cluster_id, ", and this is ", sample.cluster_id,
                                                      "; choose another store"));
  }
  const absl::Duration stored_keep = absl::Milliseconds(point_.keep_ms);
  keep_ = options_.keep.value_or(stored_keep >= kKeepMin ? stored_keep : kKeepByDefault);
  point_.keep_ms = absl::ToInt64Milliseconds(*keep_);
  for (const std::string& topic : sample.unselected) {
    if (point_.topics.contains(topic))
      result.notes.push_back(topic + " does not match --topics, so it is left out of the new restore points");
  }
  if (!sample.group_problem.ok()) result.problems.push_back(About("group offsets", sample.group_problem));
  intact_ = false;
  const absl::Duration deadline = clock_.Monotonic() + limit;
  std::deque<Task> tasks = Plan(sample, sampled_ms, &result);
  const auto missing_offsets = [this] {
    int64_t missing = 0;
    for (const auto& [topic, run] : runs_) missing += run.MissingOffsets();
    return missing;
  };
  for (const int64_t total = missing_offsets(); !tasks.empty() && !result.timed_out;) {
    if (options_.progress != nullptr) SYNOD_RETURN_IF_ERROR(options_.progress(total - missing_offsets(), total));
    SYNOD_RETURN_IF_ERROR(Step(&tasks, &result));
    result.timed_out = !tasks.empty() && clock_.Monotonic() >= deadline;
  }
  for (auto& [topic, run] : runs_) SYNOD_RETURN_IF_ERROR(Flush(&run));
  SYNOD_RETURN_IF_ERROR(StorePoint(sample));
  intact_ = true;
  return result;
}

std::deque<Writer::Task> Writer::Plan(const Sample& sample, int64_t sampled_ms, Result* result) {
  std::deque<Task> tasks;
  for (const auto& [topic, sampled] : sample.topics) {
    const TopicCopy empty{.id = sampled.id, .began_ms = sampled_ms, .sampled_ms = sampled_ms};
    TopicRun& run = runs_.try_emplace(topic, empty).first->second;
    if (!sampled.problem.ok()) {
      result->problems.push_back(About(topic, sampled.problem));
      continue;
    }
    if (run.copy().id != sampled.id) {
      run = TopicRun(empty);
    } else if (const std::string why = run.WhyReplace(sampled, sampled_ms, *keep_); !why.empty()) {
      result->notes.push_back(absl::StrCat(topic, ": ", why, "; copying it again"));
      TopicCopy again = empty;
      again.groups = run.copy().groups;
      run = TopicRun(std::move(again));
    }
    if (const int64_t missed = run.Begin(sampled, sampled_ms); missed > 0)
      result->notes.push_back(absl::StrCat(topic, ": ", missed, " offsets were deleted before they were copied"));
    for (int32_t partition = 0; partition < std::ssize(sampled.partitions); ++partition) {
      if (!run.Has(partition)) tasks.push_back({{topic, partition}, sampled.partitions[partition].epoch, &run});
    }
  }
  // A round that runs out of time must not always leave out the same topics.
  for (size_t i = tasks.size(); i > 1; --i) std::swap(tasks[i - 1], tasks[random_.Below(i)]);
  return tasks;
}

absl::Status Writer::Step(std::deque<Task>* tasks, Result* result) {
  std::vector<Task> asked;
  std::vector<Source::Wish> wishes;
  for (; !tasks->empty() && asked.size() < kPartitionsPerFetch; tasks->pop_front()) {
    Task& task = tasks->front();
    const absl::StatusOr<int64_t> offset = task.run->NextOffset(task.name, &source_);
    if (!offset.ok()) {
      result->problems.push_back(About(task.name.ToString(), offset.status()));
      continue;
    }
    wishes.push_back({task.name, task.epoch, *offset});
    asked.push_back(std::move(task));
  }
  std::vector<absl::StatusOr<bool>> advanced(asked.size(), false);
  absl::Status stored;
  bool any = source_.Fetch(wishes, [&](size_t i, const absl::StatusOr<std::string_view>& records) {
    if (!stored.ok()) return;
    TopicRun* const run = asked[i].run;
    const size_t before = run->buffered_bytes();
    advanced[i] = records.ok() ? run->Take(asked[i].name.partition, *records, clock_.WallMillis()) : records.status();
    buffered_bytes_ += run->buffered_bytes() - before;
    result->bytes += static_cast<int64_t>(run->buffered_bytes() - before);
    stored = FlushWhatIsFull(run);
  });
  SYNOD_RETURN_IF_ERROR(stored);
  // An error ends a task, so it too leaves room in the next response.
  any |= std::ranges::any_of(advanced, [](const absl::StatusOr<bool>& outcome) { return outcome.value_or(true); });
  for (size_t i = asked.size(); i-- > 0;) {
    if (!any)
      advanced[i] = absl::UnavailableError(absl::StrCat("its leader sends nothing from offset ", wishes[i].offset));
    if (!advanced[i].ok()) {
      result->problems.push_back(About(asked[i].name.ToString(), advanced[i].status()));
    } else if (!asked[i].run->Has(asked[i].name.partition)) {
      // Those for which the response had no room are asked first.
      *advanced[i] ? tasks->push_back(std::move(asked[i])) : tasks->push_front(std::move(asked[i]));
    }
  }
  return absl::OkStatus();
}

absl::Status Writer::Flush(TopicRun* run) {
  buffered_bytes_ -= run->buffered_bytes();
  return run->Flush(store_, name_, &point_.next_series);
}

absl::Status Writer::FlushWhatIsFull(TopicRun* run) {
  if (run->buffered_bytes() >= options_.chunk_bytes) return Flush(run);
  const auto buffered = [](const auto& entry) { return entry.second.buffered_bytes(); };
  while (buffered_bytes_ > options_.buffer_bytes)
    SYNOD_RETURN_IF_ERROR(Flush(&std::ranges::max_element(runs_, {}, buffered)->second));
  return absl::OkStatus();
}

absl::Status Writer::StorePoint(const Sample& sample) {
  // Fetches name their topic, which may have been deleted and created again meanwhile.
  SYNOD_ASSIGN_OR_RETURN(const auto ids, source_.TopicIds());
  const auto is_gone = [&ids](const std::string& topic, const broker::TopicId& id) {
    return !ids.contains(topic) || (!ids.at(topic).empty() && ids.at(topic) != id);
  };
  std::erase_if(runs_, [&](const auto& entry) { return is_gone(entry.first, entry.second.copy().id); });
  std::erase_if(point_.topics, [&](const auto& entry) { return is_gone(entry.first, entry.second.id); });
  point_.unfinished.clear();
  for (auto& [topic, run] : runs_) {
    const auto sampled = sample.topics.find(topic);
    bool complete = sampled != sample.topics.end() && sampled->second.problem.ok();
    for (int32_t i = 0; complete && i < std::ssize(sampled->second.partitions); ++i) complete = run.Has(i);
    if (complete) {
      run.Complete(sampled->second, sample.groups);
      SYNOD_RETURN_IF_ERROR(run.DropExpired(store_));
    }
    (complete ? point_.topics : point_.unfinished)[topic] = run.copy();
  }
  if (runs_.empty() && point_.topics.empty()) return absl::OkStatus();
  if (IsIdleTooLong()) return absl::UnavailableError("a round took over an hour, so it is taken again");
  point_.cluster_id = sample.cluster_id;
  point_.name = {std::max(clock_.WallMillis(), point_.name.time_ms + 1), name_};
  SYNOD_RETURN_IF_ERROR(store_->Put(point_.name.ToString(), EncodePoint(point_)));
  active_ms_ = clock_.WallMillis();
  options_.full = false;
  return absl::OkStatus();
}

void Writer::CheckInvariants() const {
  size_t buffered = 0;
  std::set<uint64_t> series;
  for (const auto& [topic, run] : runs_) {
    run.CheckInvariants();
    buffered += run.buffered_bytes();
    for (const Span& span : run.copy().spans) {
      if (span.writer != name_) continue;
      SYNOD_CHECK_LT(span.series, point_.next_series) << topic;
      SYNOD_CHECK(series.insert(span.series).second) << topic << " shares the series " << span.series;
    }
  }
  SYNOD_CHECK_EQ(buffered_bytes_, buffered);
  SYNOD_CHECK_LE(buffered, intact_ ? 0 : options_.buffer_bytes);
  for (const auto& [topic, copy] : point_.topics) SYNOD_CHECK_GE(copy.first_bytes, 0) << topic;
}

}  // namespace synod::topic_backup
