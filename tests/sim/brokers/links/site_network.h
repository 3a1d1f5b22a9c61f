// How the second site's brokers reach the first site's.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "broker/protocol/source_network.h"
#include "tests/sim/brokers/calls.h"

namespace synod::sim {

class SiteNetwork final : public broker::protocol::SourceNetwork {
 public:
  struct Faults {
    Random random;
    uint64_t cut_one_in = 0;  // of the responses, one in so many loses its end; 0: none
    uint64_t cut = 0;
  };
  SiteNetwork(BrokerNetwork* network, NodeNumber self, Executor* loop, Faults* faults)
      : calls_(network, self, loop), faults_(*faults) {}

  absl::StatusOr<std::vector<Address>> Bootstrap(const std::string&) override {
    return std::vector<Address>{{"b1", 9092}, {"b2", 9092}};
  }

  void Exchange(const std::string&, broker::BrokerId, const Address& address,
                broker::protocol::PeerClient::Encode encode, absl::Duration timeout, Take done) override {
    const int32_t id = calls_.NextId();
    std::string frame;
    encode(id, &frame);
    // Like the brokers' other timeouts, it is shorter here.
    calls_.Exchange(address.host.at(1) - '0', id, std::move(frame), timeout / 10,
                    [this, done = std::move(done)](auto answer) mutable {
                      if (answer.ok() && faults_.cut_one_in != 0 && faults_.random.OneIn(faults_.cut_one_in)) {
                        ++faults_.cut;
                        answer = answer->substr(0, faults_.random.Below(answer->size()));
                      }
                      done(answer, nullptr);
                    });
  }

 private:
  Calls calls_;
  Faults& faults_;
};

}  // namespace synod::sim
