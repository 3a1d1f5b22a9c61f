#include "coordinator/server/service/admin/tree_scans.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "coordinator/server/service/system_znodes.h"
#include "coordinator/server/service/watches/past_events.h"
#include "coordinator/server/service/watches/watch_stream.h"
#include "coordinator/state/tree/path.h"

namespace synod::service {
namespace {

constexpr size_t kMaxTreeScans = 16;
constexpr size_t kScanSliceZnodes = 2048;
constexpr size_t kScanSliceBytes = 256 << 10;  // of names or past events
constexpr size_t kSearchStepZnodes = 64;
constexpr uint64_t kMaxSizedChildren = 2'000'000;
constexpr uint64_t kMaxSearchedZnodes = 200'000;
constexpr size_t kMaxSearchResultBytes = 1 << 20;

// The tree keeps the size of every subtree, so only the children are visited.
class SubtreeScan final : public TreeScans::Scan {
 public:
  SubtreeScan(access::IdentitySet who, std::string path, SubtreeOrder order, size_t limit,
              absl::AnyInvocable<void(SubtreeList)> done)
      : who_(std::move(who)), path_(std::move(path)), order_(order), limit_(limit), done_(std::move(done)) {
    result_.complete = false;
  }

  bool RunSlice(const statemachine::StateMachine& state) override {
    std::string stopped_at;
    const auto visit = [&](const tree::DataTree::ChildSize& child) {
      if (child.readable) Offer(child);
      if (++visited_ % kScanSliceZnodes == 0) stopped_at = child.name;
      return stopped_at.empty();
    };
    const access::Caller caller = state.CallerOf(who_);
    const bool hidden = state.tree().Has(path_) && IsQuotaOfUnreadable(path_, caller, state.tree());
    result_.error = hidden ? tree::Error::kNoAuth : state.tree().VisitChildSizes(caller, path_, after_, visit);
    after_ = std::move(stopped_at);
    result_.complete = after_.empty();
    return !result_.complete && visited_ < kMaxSizedChildren;
  }
  void Finish() override {
    if (result_.error != tree::Error::kOk) result_.subtrees.clear();
    for (SubtreeSize& subtree : result_.subtrees) subtree.path.insert(0, path_ == "/" ? path_ : path_ + "/");
    done_(std::move(result_));
  }

 private:
  // Until Finish, the paths are only names. Of equal subtrees the first by name wins.
  void Offer(const tree::DataTree::ChildSize& child) {
    const auto size_of = [&](const auto& one) { return order_ == SubtreeOrder::kZnodes ? one.znodes : one.bytes; };
    std::vector<SubtreeSize>& largest = result_.subtrees;
    const auto place = std::partition_point(largest.begin(), largest.end(),
                                            [&](const SubtreeSize& one) { return size_of(one) >= size_of(child); });
    if (static_cast<size_t>(place - largest.begin()) >= limit_) return;
    largest.insert(place, {std::string(child.name), child.znodes, child.bytes});
    if (largest.size() > limit_) largest.pop_back();
  }

  const access::IdentitySet who_;
  const std::string path_;
  const SubtreeOrder order_;
  const size_t limit_;
  absl::AnyInvocable<void(SubtreeList)> done_;
  std::string after_;
  uint64_t visited_ = 0;
  SubtreeList result_;
};

class SearchScan final : public TreeScans::Scan {
 public:
  SearchScan(access::IdentitySet who, SearchRequest request, absl::AnyInvocable<void(SearchResult)> done)
      : who_(std::move(who)), request_(std::move(request)), done_(std::move(done)) {
    absl::AsciiStrToLower(&request_.text);
    result_.next = request_.after.empty() ? request_.path : request_.after;
  }

  // Short steps bound a slice even if the names are long.
  bool RunSlice(const statemachine::StateMachine& state) override {
    size_t name_bytes = 0;
    for (size_t znodes = 0; znodes < kScanSliceZnodes && name_bytes < kScanSliceBytes; znodes += kSearchStepZnodes) {
      if (!Step(state, &name_bytes)) return false;
    }
    return true;
  }
  void Finish() override { done_(std::move(result_)); }

 private:
  bool Step(const statemachine::StateMachine& state, size_t* name_bytes) {
    std::string lower;
    const auto matches = [&](std::string_view name) {
      ++result_.scanned;
      *name_bytes += name.size();
      lower = name;
      absl::AsciiStrToLower(&lower);
      return lower.find(request_.text) != std::string::npos;
    };
    const std::string after = result_.next;
    std::vector<std::string> found;
    result_.error =
        state.tree().FindBelow(state.CallerOf(who_), request_.path, after, request_.limit - result_.paths.size(),
                               kSearchStepZnodes, matches, &found, &result_.next);
    SkipQuotasOfUnreadable(state.CallerOf(who_), state.tree(), &found, &result_.next);
    for (std::string& path : found) {
      bytes_ += path.size();
      result_.paths.push_back(std::move(path));
    }
    return !result_.next.empty() && result_.paths.size() < request_.limit && result_.scanned < kMaxSearchedZnodes &&
           bytes_ < kMaxSearchResultBytes;
  }

  const access::IdentitySet who_;
  SearchRequest request_;
  absl::AnyInvocable<void(SearchResult)> done_;
  size_t bytes_ = 0;
  SearchResult result_;
};

// The window can only be read forward. So this reads ranges of zxids, each older and longer than the one before.
class ChangeScan final : public TreeScans::Scan {
 public:
  ChangeScan(access::IdentitySet who, std::string path, size_t limit, Zxid newest,
             absl::AnyInvocable<void(ChangeList)> done)
      : who_(std::move(who)), path_(std::move(path)), limit_(limit), done_(std::move(done)), range_after_(newest) {
    NextRange();
  }

  bool RunSlice(const statemachine::StateMachine& state) override {
    if (!tree::IsValidPath(path_)) {
      result_.error = tree::Error::kBadArguments;
      return false;
    }
    if (!ReadRange(state)) return true;
    for (auto change = range_.rbegin(); change != range_.rend(); ++change) {
      AddTime(state.tree(), &*change);
      result_.changes.push_back(std::move(*change));
    }
    range_.clear();
    if (result_.changes.size() >= limit_ || Cursor{range_after_} <= state.window().begin()) return false;
    NextRange();
    return range_last_ > Zxid(0);
  }
  void Finish() override { done_(std::move(result_)); }

 private:
  void NextRange() {
    range_last_ = range_after_;
    range_after_ = Zxid(std::max<int64_t>(0, range_last_.value() - span_));
    span_ = std::min(span_, INT64_MAX / 4) * 4;
    cursor_ = {range_after_};
  }

  // Returns whether the end of the range was reached.
  bool ReadRange(const statemachine::StateMachine& state) {
    const access::Caller caller = state.CallerOf(who_);
    bool past_range = false;
    const auto visit = [&](const statemachine::PastEvent& event) {
      past_range = event.zxid > range_last_;
      if (past_range || !IsAtOrBelow(event.path, path_) || !MayRead(event.acl, caller)) return !past_range;
      if (IsQuotaOfUnreadable(event.path, caller, state.tree())) return true;
      range_.push_back({TypeOf(event.type), std::string(event.path), event.zxid, std::nullopt});
      if (result_.changes.size() + range_.size() > limit_) range_.pop_front();
      return true;
    };
    const statemachine::EventWindow& window = state.window();
    const std::optional<Cursor> stopped = window.Read(std::max(cursor_, window.begin()), kScanSliceBytes, visit);
    if (stopped) cursor_ = *stopped;
    return past_range || !stopped;
  }

  static void AddTime(const tree::DataTree& tree, Change* change) {
    tree::Stat stat;
    if (tree.Exists(access::Caller::Unrestricted(), change->path, &stat) != tree::Error::kOk) return;
    if (stat.czxid == change->zxid) change->time_ms = stat.ctime_ms;
    if (stat.mzxid == change->zxid) change->time_ms = stat.mtime_ms;
  }

  const access::IdentitySet who_;
  const std::string path_;
  const size_t limit_;
  absl::AnyInvocable<void(ChangeList)> done_;
  Zxid range_after_;
  Zxid range_last_;
  int64_t span_ = 1024;
  Cursor cursor_;
  std::deque<Change> range_;  // the newest changes of the range so far, oldest first
  ChangeList result_;
};

}  // namespace

bool TreeScans::LargestSubtrees(access::IdentitySet who, std::string path, SubtreeOrder order, size_t limit,
                                absl::AnyInvocable<void(SubtreeList)> done) {
  return Start(std::make_unique<SubtreeScan>(std::move(who), std::move(path), order, limit, std::move(done)));
}

bool TreeScans::Search(access::IdentitySet who, SearchRequest request, absl::AnyInvocable<void(SearchResult)> done) {
  request.limit = std::max<size_t>(request.limit, 1);
  return Start(std::make_unique<SearchScan>(std::move(who), std::move(request), std::move(done)));
}

bool TreeScans::LatestChanges(access::IdentitySet who, std::string path, size_t limit,
                              absl::AnyInvocable<void(ChangeList)> done) {
  return Start(
      std::make_unique<ChangeScan>(std::move(who), std::move(path), limit, deps_.state.last_zxid(), std::move(done)));
}

bool TreeScans::Start(std::unique_ptr<Scan> scan) {
  if (stopped_ || !deps_.state.loaded() || scans_.size() >= kMaxTreeScans) return false;
  scans_.push_back(std::move(scan));
  PostSlice();
  return true;
}

void TreeScans::PostSlice() {
  if (scans_.empty() || std::exchange(posted_, true)) return;
  deps_.loop.Post(deps_.scope.Bind([this] { RunSlice(); }));
}

void TreeScans::RunSlice() {
  posted_ = false;
  if (!deps_.state.loaded()) return;
  std::unique_ptr<Scan> scan = std::move(scans_.front());
  scans_.pop_front();
  if (scan->RunSlice(deps_.state)) {
    scans_.push_back(std::move(scan));
  } else {
    scan->Finish();
  }
  PostSlice();
}

void TreeScans::Stop() {
  stopped_ = true;
  for (const std::unique_ptr<Scan>& scan : std::exchange(scans_, {})) scan->Finish();
}

}  // namespace synod::service
