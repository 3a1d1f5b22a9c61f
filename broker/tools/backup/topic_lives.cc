#include "broker/tools/backup/topic_lives.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/stores/request_queue.h"

namespace synod::topic_backup {
namespace {

// Of the points that are decoded at the same time.
constexpr size_t kOpenPointsBytes = 48 << 20;

struct PointOutline {
  std::vector<std::pair<std::string, broker::TopicId>> topics;
  std::string origin;
  size_t digest = 0;  // of those, the unfinished topics, the writer and its next series
  size_t bytes = 1;   // roughly, of the whole point in memory
};

absl::StatusOr<PointOutline> ReadOutline(ObjectStore* store, const PointName& name,
                                         const std::set<std::string>& names) {
  SYNOD_ASSIGN_OR_RETURN(const Point point, ReadPoint(store, name));
  PointOutline outline;
  if (point.history.has_value()) outline.origin = ", ensemble " + point.history->ensemble;
  outline.origin.insert(0, "cluster " + point.cluster_id);
  std::string text = absl::StrCat(name.writer, " ", point.next_series);
  for (const auto& [topic, copy] : point.topics) {
    outline.bytes += 200 * (copy.settings.size() + copy.partitions.size() * (1 + copy.groups.size()));
    if (!names.empty() && !names.contains(topic)) continue;
    outline.topics.emplace_back(topic, copy.id);
    absl::StrAppend(&text, " ", topic, " ", copy.id.ToString());
  }
  // A topic takes its series before it is complete, so only this shows that it is about to appear.
  for (const auto& [topic, copy] : point.unfinished) {
    if (point.topics.contains(topic) && point.topics.at(topic).id == copy.id) continue;
    if (names.empty() || names.contains(topic)) absl::StrAppend(&text, " +", topic, " ", copy.id.ToString());
  }
  outline.digest = std::hash<std::string>()(text);
  return outline;
}

class LifeSearch {
 public:
  LifeSearch(ObjectStore* store, const std::vector<PointName>& points, const std::set<std::string>& names,
             absl::FunctionRef<absl::Status()> on_point)
      : store_(store), points_(points), names_(names), on_point_(on_point) {}

  absl::StatusOr<TopicLives> Run() {
    if (points_.empty()) return lives_;
    SYNOD_RETURN_IF_ERROR(Read({points_.size() - 1}));
    if (points_.size() > 1) SYNOD_RETURN_IF_ERROR(Read({0}));
    for (std::vector<size_t> middles = Middles(); !middles.empty(); middles = Middles())
      SYNOD_RETURN_IF_ERROR(Read(middles));
    std::vector<size_t> unread;
    for (size_t i = 0; lives_.by_name.size() < names_.size() && i < points_.size(); ++i) {
      if (!digests_.contains(i)) unread.push_back(i);
    }
    SYNOD_RETURN_IF_ERROR(Read(unread));
    for (auto& [name, lives] : lives_.by_name) std::ranges::sort(lives, {}, &Life::last);
    // A point of release 0.4 names no ensemble.
    std::string previous;
    for (auto origin = lives_.origins.begin(); origin != lives_.origins.end();) {
      const bool same = origin->second.starts_with(previous) || previous.starts_with(origin->second);
      previous = origin->second;
      origin = same ? lives_.origins.erase(origin) : std::next(origin);
    }
    return std::move(lives_);
  }

 private:
  std::vector<size_t> Middles() const {
    std::vector<size_t> middles;
    for (auto low = digests_.begin(), high = std::next(low); high != digests_.end(); low = high++) {
      if (high->first - low->first > 1 && (!low->second.has_value() || low->second != high->second))
        middles.push_back((low->first + high->first) / 2);
    }
    return middles;
  }

  absl::Status Read(const std::vector<size_t>& indexes) {
    stores::RequestQueue<absl::StatusOr<PointOutline>> queue(
        static_cast<int>(std::min<size_t>(kOpenPointsBytes / point_bytes_, store_->parallelism())));
    auto next = indexes.begin();
    for (const size_t index : indexes) {
      for (; next != indexes.end() && !queue.full(); ++next)
        queue.Add([this, i = *next] { return ReadOutline(store_, points_[i], names_); });
      const absl::StatusOr<PointOutline> outline = queue.Take();
      SYNOD_RETURN_IF_ERROR(on_point_());
      if (absl::IsDataLoss(outline.status())) {
        lives_.damaged[index] = outline.status();
        digests_[index] = std::nullopt;
        continue;
      }
      SYNOD_RETURN_IF_ERROR(outline.status());
      digests_[index] = outline->digest;
      lives_.origins[index] = outline->origin;
      point_bytes_ = std::max(point_bytes_, outline->bytes);
      for (const auto& [name, id] : outline->topics) {
        std::vector<Life>& lives = lives_.by_name[name];
        auto life = std::ranges::find(lives, id, &Life::id);
        if (life == lives.end()) life = lives.insert(life, {id, index, index});
        *life = {id, std::min(life->first, index), std::max(life->last, index)};
      }
    }
    return absl::OkStatus();
  }

  ObjectStore* const store_;
  const std::vector<PointName>& points_;
  const std::set<std::string>& names_;
  const absl::FunctionRef<absl::Status()> on_point_;
  std::map<size_t, std::optional<size_t>> digests_;  // of the points that were read; nullopt: damaged
  size_t point_bytes_ = 1;
  TopicLives lives_;
};

}  // namespace

absl::StatusOr<TopicLives> FindTopicLives(ObjectStore* store, const std::vector<PointName>& points,
                                          const std::set<std::string>& names,
                                          absl::FunctionRef<absl::Status()> on_point) {
  return LifeSearch(store, points, names, on_point).Run();
}

}  // namespace synod::topic_backup
