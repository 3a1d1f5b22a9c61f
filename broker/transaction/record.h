// What the ensemble stores of a transactional id (docs/internals/formats/transaction_znodes.md).
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/model/ids.h"

namespace synod::broker::transaction {

// The numbers are stored.
enum class State : uint8_t { kEmpty, kOngoing, kPrepareCommit, kPrepareAbort, kCompleteCommit, kCompleteAbort };
// As Kafka's tools print it: "PrepareCommit".
std::string_view StateName(State state);

struct Producer {
  int64_t id = -1;
  int16_t epoch = -1;
  bool operator==(const Producer&) const = default;
};

// What has raised the epoch since the last transaction began (T7). The numbers are stored.
enum class Bump : uint8_t {
  kNone,
  kOwnInit,    // the previous producer's InitProducerId
  kOwnEnd,     // its EndTxn of version 5 or later
  kSuccessor,  // another producer's InitProducerId
  kForced      // a timeout, an operator or a restore
};

struct Participants {
  std::map<TopicId, std::set<int32_t>> partitions = {};
  std::set<std::string> groups = {};

  bool Includes(const Participants& other) const;
  bool operator==(const Participants&) const = default;
};

struct Record {
  int64_t history = 0;  // of the ensemble when the producer id was assigned (K11)
  Producer producer;    // id -1: there is no record
  Producer previous;
  Bump bump = Bump::kNone;
  State state = State::kEmpty;
  int32_t number = 0;  // of the last transaction that began; wraps like a sequence
  int32_t timeout_ms = 0;
  int64_t start_ms = -1;
  int64_t updated_ms = 0;
  Participants participants;  // until the transaction is finished
  uint32_t user = 0;          // UserOf the principal that initialized it last; 0: unknown

  bool exists() const { return producer.id >= 0; }
  bool decided() const { return state == State::kPrepareCommit || state == State::kPrepareAbort; }
  bool unfinished() const { return state == State::kOngoing || decided(); }
  // What the markers of an unfinished transaction carry: the id of its batches, even if the producer has a new one.
  Producer marker() const {
    return bump == Bump::kNone ? producer : Producer{previous.id, static_cast<int16_t>(previous.epoch + 1)};
  }
  bool operator==(const Record&) const = default;
};

// A checksum, because eviction only has to tell users apart.
uint32_t UserOf(std::string_view principal);

// The record of an ongoing transaction is longer than any that decides it, so a full ensemble accepts the decision.
std::string EncodeRecord(const Record& record);
// DataLoss: malformed, or of an unknown version.
absl::StatusOr<Record> DecodeRecord(std::string_view data);

std::string SlotPath(int32_t slot);                              // /synod/transactions/7
std::string TransactionPath(std::string_view transactional_id);  // /synod/transactions/7/ID
// Transactional producers get ids for which this is the slot of their transactional id.
int32_t SlotOfProducer(int64_t producer_id);

}  // namespace synod::broker::transaction
