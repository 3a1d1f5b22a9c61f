#include "coordinator/server/service/watches/watch_streams.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_set.h"
#include "coordinator/base/check.h"
#include "coordinator/base/log.h"
#include "coordinator/server/service/credentials.h"
#include "coordinator/server/service/system_znodes.h"
#include "coordinator/server/service/watches/past_events.h"
#include "coordinator/state/tree/path.h"

namespace synod::service {
namespace {

constexpr absl::Duration kProgressDefault = absl::Seconds(2);
constexpr absl::Duration kProgressMin = absl::Milliseconds(100);
constexpr absl::Duration kProgressMax = absl::Minutes(1);
constexpr absl::Duration kLeaderUnheard = absl::Seconds(4);
constexpr size_t kSliceDataBytesMax = 1 << 20;  // of data that goes with the events of a slice

watches::WatcherId WatcherOf(WatchStreamId id) { return watches::WatcherId(id.value()); }

bool AreGoodExceptions(const WatchStreamRequest& request) {
  if (request.except.empty()) return true;
  if (!request.recursive || request.except.size() > kWatchExceptMax) return false;
  return std::all_of(request.except.begin(), request.except.end(), [&](const std::string& path) {
    return tree::IsValidPath(path) && path != request.path && IsAtOrBelow(path, request.path);
  });
}

}  // namespace

WatchStreams::WatchStreams(const Options& options, Executor* loop, const Clock* clock,
                           const statemachine::StateMachine* state_machine, ServiceStats* stats, LoadMeter* load,
                           ServerResources* resources, TenantTable* tenants)
    : options_(options),
      loop_(loop),
      clock_(clock),
      state_machine_(state_machine),
      stats_(stats),
      load_(load),
      resources_(resources),
      tenants_(tenants) {}

WatchStreamId WatchStreams::Open(WatchStream* door, WatchStreamRequest request) {
  auto refuse = [door](WatchEnd reason, Cursor oldest = {}) {
    door->OnEnd(reason, oldest);
    return WatchStreamId(0);
  };
  if (!tree::IsValidPath(request.path) || !AreGoodExceptions(request)) return refuse(WatchEnd::kBadArguments);
  std::optional<access::IdentitySet> identities = IdentitiesOf(request.credentials, request.address);
  if (!identities) {
    ++stats_->auth_failed;
    return refuse(WatchEnd::kAuthFailed);
  }
  auto stream = std::make_unique<Stream>(*resources_, request.address);
  stream->tenancy.Bind(tenants_, *identities, HasBrokerMark(request.credentials));
  if (const std::optional<WatchEnd> refusal = Admit(*stream, request)) return refuse(*refusal);
  const Cursor begin = state_machine_->window().begin();
  const Cursor cursor = request.after.value_or(Cursor{state_machine_->last_zxid(), Cursor::kAll});
  if (cursor < begin) {
    ++stats_->watch_streams_lost;
    return refuse(WatchEnd::kEventsLost, begin);
  }
  WatchStreamId id(next_id_++);
  Stream* raw = stream.get();
  raw->id = id;
  raw->door = door;
  raw->path = std::move(request.path);
  raw->recursive = request.recursive;
  raw->except = std::move(request.except);
  raw->with_data = request.with_data;
  raw->identities = *std::move(identities);
  raw->progress = request.progress <= absl::ZeroDuration() ? kProgressDefault
                                                           : std::clamp(request.progress, kProgressMin, kProgressMax);
  raw->cursor = cursor;
  raw->last_told = clock_->Monotonic();
  streams_.emplace_hint(streams_.end(), id, std::move(stream));
  ++stats_->watch_streams_opened;
  load_->OnWatch({SessionId(0), raw->address}, raw->path);
  ReadSlice(raw);
  return id;
}

std::optional<WatchEnd> WatchStreams::Admit(Stream& stream, const WatchStreamRequest& request) {
  const Tenant* tenant = request.resumed ? nullptr : stream.tenancy.Refuses(access::Resource::kWatches, 1);
  if (tenant != nullptr) {
    SLOG_WARN_LIMITED("refused a watch stream from {}: {}", stream.address,
                      LimitReached(*tenant, access::Resource::kWatches));
    return WatchEnd::kLimitExceeded;
  }
  const auto take = [&](SharedResource& resource, SharedResource::Share& share, SharedResource::Claim claim,
                        uint64_t amount) {
    if (request.resumed ? resource.MakeRoom(share, amount) : resource.HasRoom(share, claim, amount)) {
      share.Set(amount);
      return true;
    }
    resource.CountRefusal();
    SLOG_WARN_LIMITED(
        "refused a watch stream from {}: {} of {} {} are in use, and the rest is reserved for clients with fewer",
        stream.address, resource.used(), resource.capacity(), resource.name());
    return false;
  };
  uint64_t bytes = watches::WatchTable::BytesFor(request.path.size());
  for (const std::string& path : request.except) bytes += watches::WatchTable::BytesFor(path.size());
  // A broker or an administrator may share its address with an application that leaks streams.
  const auto claim = stream.tenancy.exempt() ? SharedResource::Claim::kSession : SharedResource::Claim::kAddress;
  if (!take(resources_->watch_streams, stream.slot, claim, 1) ||
      !take(resources_->watch_bytes, stream.memory, SharedResource::Claim::kSession, bytes)) {
    return WatchEnd::kOverloaded;
  }
  stream.tenancy.SetHeld(access::Resource::kWatches, 1);
  return std::nullopt;
}

WatchStreams::Stream* WatchStreams::Find(WatchStreamId id) {
  auto it = streams_.find(id);
  return it == streams_.end() ? nullptr : it->second.get();
}

void WatchStreams::Resume(WatchStreamId id) {
  Stream* stream = Find(id);
  if (stream == nullptr || stream->phase != Stream::Phase::kFull) return;
  stream->phase = Stream::Phase::kReading;
  Schedule(stream);
}

void WatchStreams::Close(WatchStreamId id) {
  Stream* stream = Find(id);
  if (stream == nullptr) return;
  Leave(stream);
  streams_.erase(id);
}

void WatchStreams::EndAll(WatchEnd reason) {
  while (!streams_.empty()) End(streams_.begin()->second.get(), reason);
}

// Streams that are catching up count too, so this does not use the table of live watches.
void WatchStreams::ListWatchers(std::string_view path, size_t limit, WatcherList* list) const {
  const auto covers = [&](const std::string& root) { return IsAtOrBelow(path, root); };
  for (const auto& [id, stream] : streams_) {
    if (stream->recursive ? !covers(stream->path) : stream->path != path) continue;
    if (std::any_of(stream->except.begin(), stream->except.end(), covers)) continue;
    ++list->total;
    if (list->watchers.size() < limit) {
      list->watchers.push_back({SessionId(0), stream->address, WatcherKind::kStream, stream->path});
    }
  }
}

void WatchStreams::Leave(Stream* stream) {
  if (stream->phase == Stream::Phase::kLive) {
    table_.RemoveWatcher(WatcherOf(stream->id));
    stream->cursor = std::max(stream->cursor, Cursor{live_until_, Cursor::kAll});
  } else if (stream->phase == Stream::Phase::kAhead) {
    ahead_.erase({stream->cursor.zxid, stream->id});
  }
}

void WatchStreams::End(Stream* stream, WatchEnd reason, Cursor oldest) {
  Leave(stream);
  WatchStream* door = stream->door;
  streams_.erase(stream->id);
  door->OnEnd(reason, oldest);
}

void WatchStreams::Schedule(Stream* stream) {
  if (std::exchange(stream->scheduled, true)) return;
  reading_.push_back(stream->id);
  PostNext();
}

// One slice per turn whatever the number of streams, so that they hold up nobody else.
void WatchStreams::PostNext() {
  if (reading_.empty() || std::exchange(posted_, true)) return;
  loop_->Post(scope_.Bind([this] {
    posted_ = false;
    Stream* stream = nullptr;
    while (stream == nullptr && !reading_.empty()) {  // some may be gone
      stream = Find(reading_.front());
      reading_.pop_front();
    }
    if (stream != nullptr) {
      stream->scheduled = false;
      if (stream->phase == Stream::Phase::kReading) ReadSlice(stream);
    }
    PostNext();
  }));
}

void WatchStreams::ReadSlice(Stream* stream) {
  const Zxid applied = state_machine_->last_zxid();
  const statemachine::EventWindow& window = state_machine_->window();
  if (stream->cursor.zxid > applied) {
    stream->phase = Stream::Phase::kAhead;
    ahead_.insert({stream->cursor.zxid, stream->id});
    return;
  }
  if (stream->cursor < window.begin()) {
    ++stats_->watch_streams_lost;
    return End(stream, WatchEnd::kEventsLost, window.begin());
  }
  std::vector<WatchStreamEvent> events;
  std::optional<Cursor> stopped;
  if (stream->cursor < Cursor{applied, Cursor::kAll}) {
    const access::Caller caller = CallerOf(*stream);
    size_t taken = 0, data_bytes = 0;
    stopped = window.Read(stream->cursor, options_.slice_bytes, [&](const statemachine::PastEvent& past) {
      Take(past, *stream, caller, &events);
      for (; taken < events.size(); ++taken) data_bytes += events[taken].data ? events[taken].data->size() : 0;
      return data_bytes < kSliceDataBytesMax;
    });
  }
  if (stopped) {
    stream->cursor = *stopped;
  } else {
    stream->cursor = Cursor{applied, Cursor::kAll};
    stream->phase = Stream::Phase::kLive;
    table_.Add(WatcherOf(stream->id), stream->path,
               stream->recursive ? WatchKind::kPersistentRecursive : WatchKind::kPersistent);
    for (const std::string& path : stream->except) table_.Except(WatcherOf(stream->id), path);
  }
  // The end is told even without an event: the stream stands there.
  if (!events.empty() || !stopped || clock_->Monotonic() - stream->last_told >= stream->progress) {
    if (!Give(stream, std::move(events))) return;
  }
  if (stopped) Schedule(stream);
}

// As the table of live watches would for one persistent watch (13.3, 13.4).
void WatchStreams::Take(const statemachine::PastEvent& past, const Stream& stream, const access::Caller& caller,
                        std::vector<WatchStreamEvent>* events) {
  const bool of_node = stream.recursive ? IsAtOrBelow(past.path, stream.path) : past.path == stream.path;
  const bool of_parent =
      !stream.recursive && past.type != tree::EventType::kDataChanged && tree::ParentPath(past.path) == stream.path;
  if (!of_node && !of_parent) return;
  for (const std::string& path : stream.except) {
    if (IsAtOrBelow(past.path, path)) return;
  }
  const uint32_t ordinal = 2 * past.number + (of_node ? 0 : 1);
  if (Cursor{past.zxid, ordinal} <= stream.cursor) return;  // the cursor stands within this event
  if (!MayRead(of_node ? past.acl : past.parent_acl, caller) ||
      IsQuotaOfUnreadable(of_node ? past.path : std::string_view(stream.path), caller, state_machine_->tree())) {
    ++stats_->notifications_denied;
    return;
  }
  WatchStreamEvent& event = events->emplace_back();
  event.type = of_node ? TypeOf(past.type) : NotificationType::kChildrenChanged;
  event.path = of_node ? std::string(past.path) : stream.path;
  event.zxid = past.zxid;
  event.ordinal = ordinal;
  if (stream.with_data) FillData(caller, &event);
}

// Only if the node is as this change left it: otherwise the change that follows tells more.
void WatchStreams::FillData(const access::Caller& caller, WatchStreamEvent* event) const {
  if (event->type != NotificationType::kCreated && event->type != NotificationType::kDataChanged) return;
  std::optional<std::string_view> data;
  tree::Stat stat;
  if (state_machine_->tree().GetData(caller, event->path, &data, &stat) != tree::Error::kOk) return;
  if (stat.mzxid != event->zxid) return;
  event->stat = stat;
  if (data) event->data.emplace(*data);
}

// Of a node that one command changed many times only the last change shows it: the data of a thousand would be a
// thousand times what the command brought.
void WatchStreams::FillData(const access::Caller& caller, std::vector<WatchStreamEvent>* batch) const {
  absl::flat_hash_set<std::string_view> later;
  for (auto event = batch->rbegin(); event != batch->rend(); ++event) {
    if (event->type == NotificationType::kChildrenChanged) continue;
    if (later.insert(event->path).second) FillData(caller, &*event);
  }
}

bool WatchStreams::Give(Stream* stream, std::vector<WatchStreamEvent> events) {
  stream->last_told = clock_->Monotonic();
  stats_->watch_stream_events += events.size();
  ++stats_->packets_sent;
  for (const WatchStreamEvent& event : events) {
    load_->OnWatch({SessionId(0), stream->address}, event.path, event.data ? event.data->size() : 0);
  }
  if (stream->door->OnEvents(std::move(events), stream->cursor)) return true;
  ++stats_->watch_stream_pauses;
  Leave(stream);
  stream->phase = Stream::Phase::kFull;
  return false;
}

void WatchStreams::Fire(const std::vector<tree::Event>& events) {
  const Zxid zxid = state_machine_->last_zxid();
  touched_.clear();
  for (size_t i = 0; i < events.size(); ++i) {
    fired_.clear();
    table_.Fire(events[i], &fired_);
    for (watches::Notification& n : fired_) {
      Stream* stream = Find(WatchStreamId(n.watcher.value()));
      SYNOD_CHECK(stream != nullptr) << "a live watch outlived its stream";
      const access::Caller caller = CallerOf(*stream);
      if (!caller.Allows(n.acl, access::kRead) || IsQuotaOfUnreadable(n.path, caller, state_machine_->tree())) {
        ++stats_->notifications_denied;
        continue;
      }
      if (stream->batch.empty()) touched_.push_back(stream);
      WatchStreamEvent& event = stream->batch.emplace_back();
      event.type = n.type;
      event.path = std::move(n.path);
      event.zxid = n.zxid;
      event.ordinal = static_cast<uint32_t>(2 * i) + (n.of_parent ? 1 : 0);
    }
  }
  for (Stream* stream : touched_) {
    if (stream->with_data) FillData(CallerOf(*stream), &stream->batch);
    stream->cursor = Cursor{zxid, Cursor::kAll};
    Give(stream, std::exchange(stream->batch, {}));
  }
}

// Not in this turn: the running command's events may not stand in the window yet.
void WatchStreams::WakeAhead() {
  while (!ahead_.empty() && ahead_.begin()->first <= live_until_) {
    Stream* stream = Find(ahead_.begin()->second);
    ahead_.erase(ahead_.begin());
    stream->phase = Stream::Phase::kReading;
    Schedule(stream);
  }
}

void WatchStreams::OnInstalled() {
  for (auto& [id, stream] : streams_) {
    if (stream->phase != Stream::Phase::kLive) continue;
    Leave(stream.get());
    stream->phase = Stream::Phase::kReading;
    Schedule(stream.get());
  }
  live_until_ = state_machine_->last_zxid();
  WakeAhead();
}

void WatchStreams::Sweep(absl::Duration now, absl::Duration leader_age) {
  if (leader_age >= kLeaderUnheard) {
    if (!streams_.empty()) {
      SLOG_WARN_LIMITED("closing {} watch streams: this server has no contact with a leader", streams_.size());
    }
    return EndAll(WatchEnd::kNoQuorum);
  }
  std::vector<Stream*> due;
  for (auto& [id, stream] : streams_) {
    if (stream->phase != Stream::Phase::kFull && now - stream->last_told >= stream->progress)
      due.push_back(stream.get());
  }
  for (Stream* stream : due) {
    if (stream->phase == Stream::Phase::kLive)
      stream->cursor = std::max(stream->cursor, Cursor{live_until_, Cursor::kAll});
    Give(stream, {});
  }
}

}  // namespace synod::service
