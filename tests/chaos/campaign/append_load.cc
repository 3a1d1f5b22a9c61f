// Clients that append elements to lists, each list being the data of one znode: read it, add one element, write it back
// if nobody was faster. Half of them use the client library and half ZooKeeper's protocol.
#include <array>
#include <atomic>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "coordinator/client/blocking.h"
#include "tests/chaos/campaign/judges.h"
#include "tests/chaos/campaign/load.h"
#include "tests/chaos/campaign/zookeeper_client.h"

namespace synod::testing {
namespace {

constexpr char kLists[] = "/lists";
constexpr int kAppenders = 4;
constexpr int kListsAtATime = 2;
// Some two hundred elements; then the next list begins. Every list that was read is kept for the judge.
constexpr size_t kFullList = 1500;
constexpr absl::Duration kBetweenAppends = absl::Milliseconds(10);

enum class Append { kDone, kRefused, kUnknown };

struct ListNode {
  enum { kThere, kMissing, kNotRead } state = kNotRead;
  std::string elements;
  int32_t version = 0;
};

// A client's way to the lists.
class Door {
 public:
  virtual ~Door() = default;
  virtual void Create(const std::string& path) = 0;
  // Linearizable.
  virtual ListNode Read(const std::string& path) = 0;
  virtual Append Write(const std::string& path, const ListNode& list) = 0;
};

class LibraryDoor final : public Door {
 public:
  explicit LibraryDoor(const LoadOptions& options) : options_(options) { Connect(); }
  void Create(const std::string& path) override { Ok(client_->Create(path, "")); }
  ListNode Read(const std::string& path) override {
    const auto node = client_->Get(path, client::ReadStrength::kLinearizable);
    if (Ok(node)) return {ListNode::kThere, node->data.value_or(""), node->stat.version};
    return {node.error().code == client::ErrorCode::kNoNode ? ListNode::kMissing : ListNode::kNotRead, "", 0};
  }
  Append Write(const std::string& path, const ListNode& list) override {
    const auto written = client_->Set(path, list.elements, list.version);
    if (Ok(written)) return Append::kDone;
    return written.error().effect == client::Effect::kNotDone ? Append::kRefused : Append::kUnknown;
  }

 private:
  void Connect() {
    client::ClientOptions options;
    options.servers = absl::StrJoin(options_.grpc, ",");
    options.tls_context = options_.tls;
    options.session_timeout = options_.session_timeout;
    options.request_timeout = absl::Seconds(5);
    auto client = client::BlockingClient::Create(std::move(options));
    SYNOD_CHECK(client.ok()) << client.status();
    client_ = *std::move(client);
  }
  // After the end of a session the next call has another one.
  template <typename T>
  bool Ok(const client::Result<T>& result) {
    if (result.ok()) return true;
    const client::ErrorCode code = result.error().code;
    if (code == client::ErrorCode::kSessionExpired || code == client::ErrorCode::kClosed) Connect();
    return false;
  }

  const LoadOptions options_;
  std::unique_ptr<client::BlockingClient> client_;
};

class ZooKeeperDoor final : public Door {
 public:
  ZooKeeperDoor(const LoadOptions& options, int number) : client_(options, static_cast<size_t>(number)) {}
  void Create(const std::string& path) override { client_.Create(path, "", 0); }
  ListNode Read(const std::string& path) override {
    ZooKeeperClient::Node node;
    const ZooKeeperResult result = client_.Get(path, &node);
    if (result == ZooKeeperResult::kOk) return {ListNode::kThere, node.data, node.version};
    return {result == ZooKeeperResult::kNoNode ? ListNode::kMissing : ListNode::kNotRead, "", 0};
  }
  Append Write(const std::string& path, const ListNode& list) override {
    int32_t version = list.version;
    const ZooKeeperResult result = client_.Set(path, list.elements, &version);
    if (result == ZooKeeperResult::kOk) return Append::kDone;
    const bool refused = result == ZooKeeperResult::kBadVersion || result == ZooKeeperResult::kNotSent ||
                         result == ZooKeeperResult::kSessionExpired;
    return refused ? Append::kRefused : Append::kUnknown;
  }

 private:
  ZooKeeperClient client_;
};

class Lists final : public Load {
 public:
  explicit Lists(const LoadOptions& options) : options_(options) {}
  ~Lists() override { End(); }
  std::string name() const override { return "lists"; }
  std::string promise() const override { return "every acknowledged element is there once, and no list ever shrank"; }
  int clients() const override { return kAppenders; }

  absl::Status Start() override {
    LibraryDoor(options_).Create(kLists);
    for (int i = 1; i <= kAppenders; ++i) threads_.emplace_back([this, i] { Run(i); });
    return absl::OkStatus();
  }

  absl::Status Stop() override {
    End();
    LibraryDoor door(options_);
    for (const ListCall& call : calls_) {
      if (in_the_end_.contains(call.list)) continue;
      const ListNode node = door.Read(call.list);
      if (node.state != ListNode::kThere) return absl::UnavailableError(absl::StrCat("cannot read ", call.list));
      in_the_end_[call.list] = node.elements;
    }
    return absl::OkStatus();
  }

  std::string Judge() override { return JudgeLists(calls_, in_the_end_); }
  std::string History() const override {
    std::string text = "# list, read or append, from, until, elements\n";
    for (const ListCall& call : calls_) {
      absl::StrAppend(&text, call.list, call.append ? " append " : " read ", call.invoked, " ", call.returned, " ",
                      call.elements, "\n");
    }
    for (const auto& [list, elements] : in_the_end_) absl::StrAppend(&text, list, " in the end ", elements, "\n");
    return text;
  }

 private:
  void End() {
    stopping_ = true;
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
  }

  void Run(int number) {
    std::unique_ptr<Door> door;
    if (number % 2 == 0) {
      door = std::make_unique<LibraryDoor>(options_);
    } else {
      door = std::make_unique<ZooKeeperDoor>(options_, number);
    }
    std::array<int, kListsAtATime> at{};
    for (int step = 0; !stopping_; ++step) {
      const size_t row = static_cast<size_t>(step) % kListsAtATime;
      const std::string path = absl::StrCat(kLists, "/", row, "-", at[row]);
      if (AppendTo(path, absl::StrCat(number, ".", step, " "), number, door.get())) ++at[row];
      absl::SleepFor(kBetweenAppends);
    }
  }

  // Whether the list is full.
  bool AppendTo(const std::string& path, const std::string& element, int client, Door* door) {
    ListCall read{path, /*append=*/false, "", CampaignNow(), 0};
    ListNode list = door->Read(path);
    if (list.state == ListNode::kMissing) door->Create(path);
    if (list.state != ListNode::kThere) return false;
    read.returned = CampaignNow();
    read.elements = list.elements;
    Add(client, read);
    if (list.elements.size() > kFullList) return true;
    ListCall append{path, /*append=*/true, element, CampaignNow(), 0};
    list.elements += element;
    const Append done = door->Write(path, list);
    append.returned = done == Append::kDone ? CampaignNow() : ListCall::kNever;
    if (done != Append::kRefused) Add(client, append);
    return false;
  }

  void Add(int client, const ListCall& call) {
    const bool acknowledged = call.returned != ListCall::kNever;
    log_.Add(client, {call.invoked, acknowledged ? call.returned : CampaignNow(), call.append, acknowledged});
    std::lock_guard lock(mutex_);
    calls_.push_back(call);
  }

  const LoadOptions options_;
  std::atomic<bool> stopping_ = false;
  std::vector<std::thread> threads_;
  std::mutex mutex_;
  std::vector<ListCall> calls_;  // guarded by mutex_ until Stop
  std::map<std::string, std::string> in_the_end_;
};

}  // namespace

std::unique_ptr<Load> AppendLoad(const LoadOptions& options) { return std::make_unique<Lists>(options); }

}  // namespace synod::testing
