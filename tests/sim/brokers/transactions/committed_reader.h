// A consumer of the copiers' work. It reads their output with read_committed, also again from random offsets, and asks
// for their stable offsets. It also writes plain records between theirs.
#pragma once

#include <cstdint>
#include <map>

#include "broker/protocol/messages.h"
#include "tests/sim/brokers/session_fetcher.h"
#include "tests/sim/brokers/transactions/requests.h"
#include "tests/sim/brokers/transactions/truth.h"

namespace synod::sim {

// Must outlive the simulation's events.
class CommittedReader {
 public:
  CommittedReader(TransactionClient* client, TransactionTruth* truth) : client_(client), truth_(truth) {}

  // Each of these sends one request.
  void Read(const broker::TopicPartition& partition, bool again);
  void AskPosition(Application* application);
  void WritePlain(const broker::TopicPartition& partition);

  // Everything below this offset was read.
  int64_t reached(const broker::TopicPartition& partition) { return reached_[partition]; }

 private:
  void OnFetched(const broker::TopicPartition& partition, int64_t from,
                 const broker::protocol::FetchResponse::Responses::Partitions& entry);

  TransactionClient* const client_;
  TransactionTruth* const truth_;
  std::map<broker::TopicPartition, int64_t> reached_;
  std::map<broker::TopicPartition, SessionFetcher> fetchers_;
  SessionFetcher rereader_;  // its sessions keep changing their partition
  int plain_records_ = 0;
};

}  // namespace synod::sim
