// librdkafka's transactional producer.
#pragma once

#include <map>
#include <string>

#include "tests/interop/kafka/librdkafka/client.h"

namespace synod::interop {

// The command `transact` of drivers.py. `producers` keeps the producers between commands, by name.
Json Transact(const std::string& brokers, const Json& command, std::map<std::string, Client>* producers);

struct CopyOptions {
  std::string input;
  std::string output;   // also the group and the transactional id
  int partitions = 1;   // each record is written to this many partitions of the output
  int pause_ms = 0;     // inside each transaction
  int abort_every = 0;  // every Nth transaction is aborted and repeated; 0: none
};

// A consume-transform-produce loop with one input record per transaction. Prints each value after its commit. Runs
// until it is killed or has a fatal error.
int CopyTopic(const std::string& brokers, const CopyOptions& options);

}  // namespace synod::interop
