// A workload of the campaign: clients that go on through every fault, and the judgement over what they saw.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "coordinator/client/tls_options.h"

namespace synod::testing {

// The clock of all times of a campaign.
inline int64_t CampaignNow() {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(std::chrono::steady_clock::now().time_since_epoch())
      .count();
}

// One operation, as the timeline knows it.
struct OperationTime {
  int64_t invoked = 0;
  int64_t returned = 0;
  bool write = false;
  bool acknowledged = false;
};

// What the clients of one load did, and when. Any thread.
class OperationLog {
 public:
  void Add(int client, OperationTime operation) {
    std::lock_guard lock(mutex_);
    operations_.push_back(operation);
    served_[client] += operation.acknowledged ? 1 : 0;
  }
  std::vector<OperationTime> All() const {
    std::lock_guard lock(mutex_);
    return operations_;
  }
  // Acknowledged operations of each client.
  std::map<int, int64_t> Served() const {
    std::lock_guard lock(mutex_);
    return served_;
  }

 private:
  mutable std::mutex mutex_;
  std::vector<OperationTime> operations_;
  std::map<int, int64_t> served_;
};

struct LoadOptions {
  std::vector<std::string> grpc;   // addresses of all servers
  std::vector<int> zookeeper;      // the ports for ZooKeeper's clients
  std::string brokers;             // host:port,... if there are any
  std::string topic = "numbers";   // that MessageLoad creates
  std::string directory;           // for the logs of clients that are processes
  absl::Duration length;           // of the campaign
  absl::Duration session_timeout;  // that the servers grant as it is
  uint64_t seed = 1;
  client::TlsContext tls;                    // null: plaintext
  std::map<std::string, std::string> kafka;  // librdkafka's properties for TLS and SASL
  OperationLog* disk_refusals = nullptr;     // WatchLoad's writes that were refused for lack of disk space
};

// Start, Stop and Judge are called once each, in this order, by one thread.
class Load {
 public:
  virtual ~Load() = default;
  virtual std::string name() const = 0;
  // What the check at the end says if it is content.
  virtual std::string promise() const = 0;
  // How many the log should tell of.
  virtual int clients() const = 0;
  // Starts the clients; the ensemble serves.
  virtual absl::Status Start() = 0;
  // Ends the clients; the ensemble serves again.
  virtual absl::Status Stop() = 0;
  // What is wrong with what they saw, or nothing.
  virtual std::string Judge() = 0;
  // The history as text, for whoever looks into a failure.
  virtual std::string History() const = 0;
  const OperationLog& log() const { return log_; }

 protected:
  OperationLog log_;
};

// Compare-and-set and linearizable reads: there is one order of all operations that explains every answer.
std::unique_ptr<Load> RegisterLoad(const LoadOptions& options);
// The same by ZooKeeper's protocol.
std::unique_ptr<Load> ZooKeeperRegisterLoad(const LoadOptions& options);
// Sequential znodes made through both doors: every acknowledged one is there once, none came from nowhere.
std::unique_ptr<Load> ElementsLoad(const LoadOptions& options);
// A lock that several sessions want: no two hold it at one time, tokens rise from holder to holder.
std::unique_ptr<Load> LockLoad(const LoadOptions& options);
// Ephemerals are there while their session is held, and gone after its end.
std::unique_ptr<Load> EphemeralLoad(const LoadOptions& options);
// Who watches a subtree sees every acknowledged change once and in order.
std::unique_ptr<Load> WatchLoad(const LoadOptions& options);
// Elements appended to a list by compare-and-set, through both doors: there is one list, and nobody sees it shrink.
std::unique_ptr<Load> AppendLoad(const LoadOptions& options);
// The queue recipe: nothing put is lost, nothing is completed twice, and it is taken in order.
std::unique_ptr<Load> QueueLoad(const LoadOptions& options);
// Produced and consumed through the brokers: what was acknowledged is in the log, and what was read stays.
std::unique_ptr<Load> MessageLoad(const LoadOptions& options);
// A process that copies MessageLoad's topic in transactions, aborts some and is killed: each input is copied once.
std::unique_ptr<Load> CopyLoad(const LoadOptions& options);
// Java and librdkafka clients send and poll in transactions, and see none of the anomalies of Jepsen's Kafka test.
std::unique_ptr<Load> AnomalyLoad(const LoadOptions& options);

}  // namespace synod::testing
