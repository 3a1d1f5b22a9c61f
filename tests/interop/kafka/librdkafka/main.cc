// librdkafka for the tests in tests/interop/kafka (B1): a driver that takes commands, and clients that go on by
// themselves (streams.h). Each is called with the bootstrap servers and:
//   nothing                            commands as lines of JSON, an answer for each (drivers.py)
//   write TOPIC LEAST RATE
//   copy INPUT OUTPUT PARTITIONS PAUSE_MS ABORT_EVERY     see transactions.h
//   follow TOPIC PARTITIONS
//   member TOPIC GROUP SESSION_TIMEOUT_MS [INSTANCE [ASSIGNMENT_STRATEGY]]     an empty INSTANCE is none
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "tests/interop/kafka/librdkafka/commands.h"
#include "tests/interop/kafka/librdkafka/streams.h"
#include "tests/interop/kafka/librdkafka/transactions.h"

namespace synod::interop {
namespace {

Json Answer(const std::string& brokers, rd_kafka_t* admin, const Json& command,
            std::map<std::string, Client>* producers) {
  const std::string what = command["do"];
  if (what == "produce") return Produce(brokers, command);
  if (what == "consume") return Consume(brokers, command);
  if (what == "read_as_group") return ReadAsGroup(brokers, command);
  if (what == "begin_transaction") return BeginTransaction(brokers, command);
  if (what == "transact") return Transact(brokers, command, producers);
  return Administer(admin, command);
}

int Drive(const std::string& brokers) {
  const Client admin = NewClient(RD_KAFKA_PRODUCER, {{"bootstrap.servers", brokers}});
  std::map<std::string, Client> producers;
  for (std::string line; std::getline(std::cin, line);)
    std::cout << Answer(brokers, admin.get(), Json::parse(line), &producers).dump() << std::endl;
  return 0;
}

int Run(const std::vector<std::string>& words) {
  const std::string what = words.size() > 1 ? words[1] : "";
  if (words.size() == 1) return Drive(words[0]);
  if (what == "write" && words.size() == 5)
    return WriteNumbers(words[0], words[2], std::atoll(words[3].c_str()), std::atoll(words[4].c_str()));
  if (what == "copy" && words.size() == 7)
    return CopyTopic(words[0], {words[2], words[3], std::atoi(words[4].c_str()), std::atoi(words[5].c_str()),
                                std::atoi(words[6].c_str())});
  if (what == "follow" && words.size() == 4) return FollowTopic(words[0], words[2], std::atoi(words[3].c_str()));
  if (what == "member" && words.size() >= 5)
    return JoinGroup(words[0], words[2],
                     {words[3], words.size() > 5 ? words[5] : "", words[4], words.size() > 6 ? words[6] : ""});
  std::fprintf(stderr,
               "kafka_driver BROKERS [write TOPIC LEAST RATE | follow TOPIC PARTITIONS | member TOPIC GROUP TIMEOUT_MS "
               "[INSTANCE [STRATEGY]] | copy INPUT OUTPUT PARTITIONS PAUSE_MS ABORT_EVERY]\n");
  return 2;
}

}  // namespace
}  // namespace synod::interop

int main(int argc, char** argv) { return synod::interop::Run({argv + 1, argv + argc}); }
