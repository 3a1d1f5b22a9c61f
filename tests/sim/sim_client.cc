#include "tests/sim/sim_client.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "coordinator/state/statemachine/command_codec.h"

namespace synod::sim {

using testing::RegisterCall;
using testing::RegisterOp;
using testing::RegisterOutcome;

SimClient::SimClient(World* world, EventTruth* truth, int id, const ClientOptions& options)
    : world_(world), truth_(truth), id_(id), options_(options), random_(world->random().Fork()) {}

// ---- what it asks for ----

void SimClient::Think() {
  world_->At(absl::Nanoseconds(random_.Below(absl::ToInt64Nanoseconds(options_.think * 2)) + 1), [this] {
    if (MayAsk()) {
      if (!finishing_ && UnderWay() < static_cast<size_t>(options_.outstanding)) Issue(MakeOp());
      if (finishing_ && UnderWay() == 0 && !Finished()) Issue(MakeLastOp());
    }
    Think();
  });
}

void SimClient::Issue(Op op) {
  op.request.id = next_id_++;
  if (op.history) op.history->invoked = absl::ToInt64Nanoseconds(world_->now());
  op.told = truth_->told();
  op.values = values_;
  Note(op, nullptr);
  Send(std::move(op));
}

SimClient::Op SimClient::WatchOp() {
  Op op;
  op.request.operation = service::AddWatch{"/", service::WatchKind::kPersistentRecursive};
  return op;
}

SimClient::Op SimClient::MakeOp() {
  Op op;
  std::string key = "k" + std::to_string(random_.Below(options_.keys));
  std::string path = "/" + key;
  std::string value = absl::StrCat("c", id_, "-", ++values_);
  if (options_.value_bytes > 0) value.append(random_.Below(options_.value_bytes), '.');
  if (options_.clickhouse && !options_.reads_only && random_.OneIn(2)) {
    op.keeper = true;
    op.request.operation = keeper_.Next(value, &random_);
    op.write = service::IsWrite(op.request.operation);
    return op;
  }
  auto known = known_versions_.find(path);
  int32_t version = known == known_versions_.end() || random_.OneIn(5) ? -1 : known->second;
  RegisterOp history;
  history.client = id_;
  history.key = key;
  history.value = value;
  history.expected_version = version;
  uint64_t dice = options_.reads_only ? random_.Between(60, 99) : random_.Below(100);
  op.write = dice < 60;
  // The version can be raised too early only in short windows, so the creates that ask for it must be frequent (L6).
  if (options_.external_acls && op.write && random_.OneIn(3)) dice = 59;
  if (dice < 10) {
    history.call = RegisterCall::kCreate;
    op.request.operation = service::CreateOp{path, value};
  } else if (dice < 45) {
    history.call = RegisterCall::kSet;
    op.request.operation = service::SetDataOp{path, value, version};
  } else if (dice < 48) {
    history.call = RegisterCall::kDelete;
    op.request.operation = service::DeleteOp{path, version};
  } else if (dice < 60) {
    MakeCreate(dice, value, &op);
    return op;
  } else {
    history.call = RegisterCall::kGet;
    history.value.clear();
    bool watch = random_.OneIn(4);
    op.request.operation = service::GetData{path, watch};
    op.request.strength = dice < 85 ? service::ReadStrength::kLinearizable : service::ReadStrength::kSession;
    if (watch) op.watch_key = path;
    if (op.request.strength == service::ReadStrength::kSession) return op;
  }
  op.history = history;
  return op;
}

// What shows that this client is served.
SimClient::Op SimClient::MakeLastOp() {
  Op op;
  op.last = true;
  RegisterOp history;
  history.client = id_;
  history.key = "k0";
  if (write_served_) {
    history.call = RegisterCall::kGet;
    op.request.operation = service::GetData{"/k0"};
    op.request.strength = service::ReadStrength::kLinearizable;
  } else {
    op.write = true;
    history.call = RegisterCall::kSet;
    history.value = absl::StrCat("c", id_, "-", ++values_);
    history.expected_version = -1;
    op.request.operation = service::SetDataOp{"/k0", history.value, -1};
  }
  op.history = history;
  return op;
}

// Sequential names, alone and inside multi and transaction; ephemerals; znodes that end by themselves.
void SimClient::MakeCreate(uint64_t dice, const std::string& value, Op* op) {
  service::CreateOp create;
  create.data = value;
  if (dice < 50) {
    create.path = absl::StrCat("/eph/c", id_, "-");
    create.mode = service::CreateMode::kEphemeralSequential;
    op->request.operation = std::move(create);
    return;
  }
  create.path = absl::StrCat("/ttl/c", id_, "-", values_);
  if (dice < 51) {
    create.mode = service::CreateMode::kPersistentTtl;
    create.ttl_ms = random_.Between(100, 3000);
    ttl_nodes_[create.path] = {world_->now(), absl::Milliseconds(create.ttl_ms)};
    op->request.operation = std::move(create);
    return;
  }
  if (dice < 52) {
    // A container that had a child, and has none any more.
    create.mode = service::CreateMode::kContainer;
    service::CreateOp child;
    child.path = create.path + "/child";
    const service::DeleteOp gone{child.path, -1};
    op->request.operation = service::MultiOp{{std::move(create), std::move(child), gone}};
    return;
  }
  op->sequential = true;
  create.path = absl::StrCat("/seq/c", id_, "-");
  create.mode = service::CreateMode::kPersistentSequential;
  if (dice < 54) {
    service::MultiOp multi{{service::CheckOp{"/seq"}}};
    if (options_.large_multis && random_.OneIn(4)) multi.ops.resize(statemachine::kMaxMultiOps, service::CheckOp{"/"});
    multi.ops.emplace_back(std::move(create));
    op->request.operation = std::move(multi);
  } else if (dice < 55) {
    // Fails behind the create, which must leave nothing.
    op->request.operation = service::MultiOp{{std::move(create), service::CheckOp{"/seq", INT32_MAX}}};
  } else if (dice < 58 && options_.kind != ClientKind::kBareZookeeper) {
    service::TxnOp txn;
    service::Compare there;
    there.path = "/seq";
    txn.compares = {there};
    txn.then_ops = {std::move(create)};
    txn.else_ops = {service::CheckOp{"/seq"}};
    op->request.operation = std::move(txn);
  } else {
    if (options_.external_acls && values_ % 4 != 0) {
      create.acl = access::Acl{{access::kAllPermissions, "world", "anyone"}, {access::kRead, "sasl", "bob"}};
    }
    op->request.operation = std::move(create);
  }
}

// ---- what it is told ----

void SimClient::Settle(Op op, const service::Reply& reply) {
  Note(op, &reply);
  world_->MixIntoTrace(reply.zxid.value() * 256 + static_cast<uint64_t>(reply.error));
  if (static_cast<uint8_t>(reply.error) >= 100)
    return Violated(absl::StrCat("a session's request failed with ", static_cast<int>(reply.error)));
  if (op.discovery) {  // it may or may not have been logged
    if (const auto wrong = keeper_.OnDiscovery(reply, &counts_)) Violated(*wrong);
    return;
  }
  CheckOrder(op, reply);
  // A repeated reply carries the zxid of the first time.
  if (!op.write && reply.zxid < last_zxid_) Violated("a read went back in what the session saw (W1)");
  if (reply.zxid > last_zxid_) last_zxid_ = reply.zxid;
  auto error = static_cast<tree::Error>(reply.error);
  if (op.write) ++counts_["acknowledged writes"];
  if (error == tree::Error::kLimitExceeded) ++counts_["ephemerals refused"];
  if (reply.repeated) ++counts_["repeated"];
  if (error == tree::Error::kReplyLost) return Violated("an unconfirmed reply was forgotten (S3)");
  if (std::holds_alternative<service::AddWatch>(op.request.operation) ||
      std::holds_alternative<service::SetWatches>(op.request.operation)) {
    cursor_ = Cursor{reply.zxid};
    return;
  }
  ToldUpTo(reply.zxid);
  if (op.keeper) {
    if (const auto wrong = keeper_.OnReply(op.request.operation, reply, &counts_)) Violated(*wrong);
    return;
  }
  if (op.sequential) {
    if (reply.results.size() > statemachine::kMaxMultiOps) ++counts_["large multis"];
    const auto* create = std::get_if<service::CreateOp>(&op.request.operation);
    if (create != nullptr && create->acl) {
      if (error == tree::Error::kInvalidAcl) Violated("a sasl ACL was applied by the rules of an older version (A3)");
      if (error == tree::Error::kOk) ++counts_["sasl ACLs"];
      if (error == tree::Error::kTooLarge) ++counts_["sasl ACLs refused"];
    } else if (error == tree::Error::kTooLarge) {
      ++counts_["large multis refused"];
    }
    const std::string& path = reply.results.empty() ? reply.result.path : reply.results.back().path;
    if (error == tree::Error::kOk && !created_.insert(path).second)
      Violated("one sequential name was given twice (S2)");
    return;
  }
  if (!op.write) CheckRead(op, reply);
  if (!op.history) return;
  RegisterOp& history = *op.history;
  history.returned = absl::ToInt64Nanoseconds(world_->now());
  const std::string path = "/" + history.key;
  switch (error) {
    case tree::Error::kOk:
      history.outcome = RegisterOutcome::kOk;
      if (history.call == RegisterCall::kGet) {
        history.value = reply.data.value_or("");
        history.version = reply.stat->version;
        known_versions_[path] = history.version;
      } else if (history.call == RegisterCall::kSet) {
        history.version = reply.result.stat.version;
        known_versions_[path] = history.version;
      }
      break;
    case tree::Error::kNoNode:
      history.outcome = RegisterOutcome::kNoNode;
      break;
    case tree::Error::kNodeExists:
      history.outcome = RegisterOutcome::kNodeExists;
      break;
    case tree::Error::kBadVersion:
      history.outcome = RegisterOutcome::kBadVersion;
      known_versions_.erase(path);
      break;
    case tree::Error::kRefusedDisk:  // L11: it has no effect, as whoever reads will notice
      ++counts_["refused"];
      return;
    default:
      return Violated(absl::StrCat("unexpected outcome ", static_cast<int>(error)));
  }
  history_.push_back(history);
  if (op.last) (op.write ? write_served_ : read_served_) = true;
}

// L7, L9: what is asked for after somebody was told of a state comes behind it in the log, or shows it.
void SimClient::CheckOrder(const Op& op, const service::Reply& reply) {
  const bool late = op.write ? reply.zxid <= op.told
                             : op.request.strength == service::ReadStrength::kLinearizable && reply.zxid < op.told;
  if (late)
    Violated(absl::StrCat("was answered with zxid ", reply.zxid.value(), " though ", op.told.value(),
                          " had been told of before it asked (L7, L9)"));
  truth_->Told(reply.zxid);
}

// W2: on the connection of the watch, the event stands before any reply that shows the change.
void SimClient::CheckRead(const Op& op, const service::Reply& reply) {
  const auto& get = std::get<service::GetData>(op.request.operation);
  auto watched = watched_.find(get.path);
  bool there = static_cast<tree::Error>(reply.error) == tree::Error::kOk;
  if (watched != watched_.end() && (!there || reply.stat->mzxid > watched->second)) {
    Violated(absl::StrCat("a reply showed a change of ", get.path, " before its event (W2)"));
  }
  // L3: nothing that this session asked for behind it. (Who asks again may have been served in between.)
  const std::string own = absl::StrCat("c", id_, "-");
  if (there && !op.again && options_.kind != ClientKind::kLibrary && absl::StartsWith(*reply.data, own) &&
      std::stoi(reply.data->substr(own.size())) > op.values) {
    Violated(absl::StrCat("a read of ", get.path, " shows a later write of its own session (L3)"));
  }
  if (there && !op.watch_key.empty()) watched_[op.watch_key] = reply.stat->mzxid;
}

// W2, W3: a reply says that every event up to its zxid came before it.
void SimClient::ToldUpTo(Zxid zxid) {
  if (!cursor_ || *cursor_ >= Cursor{zxid}) return;
  Cursor where;
  const TrueEvent* missed = truth_->Next(*cursor_, &where);
  if (missed != nullptr && where <= Cursor{zxid}) {
    Violated(absl::StrCat("a reply of zxid ", zxid.value(), " came before the event of ", missed->path, " at ",
                          where.zxid.value(), "-", where.ordinal, " (W2, W3)"));
  }
  cursor_ = Cursor{zxid};
}

void SimClient::OnEvent(const service::Notification& notification) {
  if (notification.type == service::NotificationType::kEventsLost) {
    ++counts_["cursors lost"];
    if (cursor_ && truth_->KeptByAll(*cursor_)) Violated("lost events that every server keeps (W3)");
    if (cursor_) cursor_ = Cursor{notification.zxid};
    return;
  }
  ++counts_["watch events"];
  // An event on the way of a watch whose AddWatch is not answered yet begins the sequence.
  Cursor got{notification.zxid, notification.ordinal};
  if (!cursor_) return;
  Cursor where;
  const TrueEvent* next = truth_->Next(*cursor_, &where);
  if (options_.kind == ClientKind::kBareZookeeper) got.ordinal = where.ordinal;  // not on its wire
  if (next == nullptr || where != got || next->path != notification.path ||
      static_cast<service::NotificationType>(next->type) != notification.type) {
    return Violated(absl::StrCat("the persistent watch got ", notification.path, " at ", got.zxid.value(), "-",
                                 got.ordinal, ", expected ", next == nullptr ? "nothing" : next->path, " at ",
                                 where.zxid.value(), "-", where.ordinal, " (W3)"));
  }
  cursor_ = got;
}

void SimClient::ForgetWatches() {
  watched_.clear();
  cursor_.reset();
}

void SimClient::Lose(const Op& op) {
  if (!op.write) return;
  ++counts_["lost"];
  if (op.sequential) ++created_unknown_;
  if (op.keeper) keeper_.Restart();
  if (!op.history) return;
  lost_.push_back({op.request.id, history_.size()});
  history_.push_back(*op.history);
  history_.back().outcome = RegisterOutcome::kUnknown;
}

void SimClient::EndOfLost(uint64_t id) {
  std::erase_if(lost_, [&](const Lost& lost) {
    if (lost.id >= id) return false;
    history_[lost.place].latest = absl::ToInt64Nanoseconds(world_->now());
    return true;
  });
}

void SimClient::Note(const Op& op, const service::Reply* reply) {
  if (!world_->keeps_diary) return;
  std::string line = absl::StrCat("client ", id_, reply == nullptr ? " asks for " : " is told of ",
                                  std::string(service::OperationName(op.request.operation)), " ", op.request.id);
  if (op.history) absl::StrAppend(&line, " of ", op.history->key, " ", op.history->value);
  if (reply != nullptr) {
    absl::StrAppend(&line, ": ", std::string(service::ErrorCodeName(reply->error)), ", zxid ", reply->zxid.value());
    if (reply->data) absl::StrAppend(&line, ", ", *reply->data);
  }
  world_->Note(std::move(line));
}

void SimClient::Violated(const std::string& what) {
  if (!violation_) violation_ = absl::StrCat("client ", id_, " at ", absl::FormatDuration(world_->now()), ": ", what);
}

}  // namespace synod::sim
