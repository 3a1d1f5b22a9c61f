#include "tests/chaos/campaign/zookeeper_client.h"

#include <algorithm>

#include "tests/bench/zookeeper/wire.h"
#include "tests/support/zookeeper_records.h"

namespace synod::testing {
namespace {

constexpr int32_t kCreateOp = 1, kGetOp = 4, kSetOp = 5, kAddWatchOp = 106, kCloseOp = -11;
constexpr absl::Duration kPatienceOfAnswer = absl::Seconds(2);
constexpr size_t kVersionInStat = 32;  // behind four longs

int32_t VersionOf(std::string_view stat) {
  return stat.size() < bench::kStatBytes ? -1 : bench::FrameReader(stat.substr(kVersionInStat)).Int();
}

}  // namespace

ZooKeeperResult ZooKeeperClient::Create(std::string_view path, std::string_view data, int32_t flags) {
  std::string body;
  return Call(kCreateOp, CreateRecord(path, data, flags).bytes(), &body);
}

ZooKeeperResult ZooKeeperClient::Get(std::string_view path, Node* node) {
  std::string body;
  const ZooKeeperResult result = Call(kGetOp, Record().Text(path).Bool(false).bytes(), &body);
  if (result != ZooKeeperResult::kOk) return result;
  bench::FrameReader reader(body);
  node->data = std::string(reader.Bytes());
  node->version = VersionOf(reader.rest());
  return result;
}

ZooKeeperResult ZooKeeperClient::Set(std::string_view path, std::string_view data, int32_t* version) {
  std::string body;
  const ZooKeeperResult result = Call(kSetOp, Record().Text(path).Text(data).Int(*version).bytes(), &body);
  if (result == ZooKeeperResult::kOk) *version = VersionOf(body);
  return result;
}

ZooKeeperResult ZooKeeperClient::Watch(std::string_view path) {
  constexpr int32_t kRecursive = 1;
  std::string body;
  return Call(kAddWatchOp, Record().Text(path).Int(kRecursive).bytes(), &body);
}

ZooKeeperResult ZooKeeperClient::Close() {
  std::string body;
  return Call(kCloseOp, "", &body);
}

ZooKeeperResult ZooKeeperClient::Call(int32_t op, std::string_view record, std::string* body) {
  if (!connection_) {
    const ZooKeeperResult connected = Connect();
    if (connected != ZooKeeperResult::kOk) return connected;
  }
  const int32_t xid = ++xid_;
  std::string frame;
  for (bool sent = Send(RequestPayload(xid, op, record)); sent && Receive(&frame);) {
    bench::FrameReader reader(frame);
    const int32_t answered = reader.Int();
    const int64_t zxid = reader.Long();
    const int32_t error = reader.Int();
    if (reader.ok() && answered == bench::kNotificationXid) {
      const auto type = static_cast<client::WatchEvent::Type>(reader.Int());
      reader.Int();  // state of the session
      events_.push_back({type, std::string(reader.Bytes()), zxid});
      continue;
    }
    if (reader.ok() && answered == xid) {
      last_zxid_ = std::max(last_zxid_, zxid);
      *body = std::string(reader.rest());
      return static_cast<ZooKeeperResult>(error);
    }
    break;
  }
  connection_.reset();
  return ZooKeeperResult::kNoAnswer;
}

ZooKeeperResult ZooKeeperClient::Connect() {
  connection_.emplace(options_.zookeeper[at_++ % options_.zookeeper.size()], options_.tls, kPatienceOfAnswer);
  const auto timeout = static_cast<int32_t>(absl::ToInt64Milliseconds(options_.session_timeout));
  const std::string hello =
      Record().Int(0).Long(last_zxid_).Int(timeout).Long(session_).Text(password_).Bool(false).bytes();
  std::string frame;
  if (!Send(hello) || !Receive(&frame)) {
    connection_.reset();
    return ZooKeeperResult::kNotSent;
  }
  bench::FrameReader reader(frame);
  reader.Int();
  const int32_t granted = reader.Int();
  const int64_t session = reader.Long();
  const std::string password(reader.Bytes());
  if (!reader.ok() || granted <= 0) {
    // The next one is new.
    connection_.reset();
    session_ = 0;
    password_ = std::string(password_.size(), '\0');
    return ZooKeeperResult::kSessionExpired;
  }
  session_ = session;
  password_ = password;
  return ZooKeeperResult::kOk;
}

bool ZooKeeperClient::Send(std::string_view payload) { return connection_->Send(Record().Text(payload).bytes()); }

bool ZooKeeperClient::Receive(std::string* frame) {
  const std::string head = connection_->Receive(4);
  if (head.empty()) return false;
  const int32_t size = bench::FrameReader(head).Int();
  if (size <= 0 || size > 1 << 20) return false;
  *frame = connection_->Receive(static_cast<size_t>(size));
  return !frame->empty();
}

}  // namespace synod::testing
