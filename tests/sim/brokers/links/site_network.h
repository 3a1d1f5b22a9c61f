// How the second site's brokers reach the first site's.
#pragma once

#include <map>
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
    absl::Duration round_trip = absl::ZeroDuration();
    size_t rate = SIZE_MAX;  // bytes a second of each response
    uint64_t slow = 0;       // responses that took longer than their timeout, which measures silence
  };
  SiteNetwork(BrokerNetwork* network, NodeNumber self, Executor* loop, Faults* faults)
      : calls_(network, self, loop), loop_(loop), faults_(*faults) {}

  absl::StatusOr<std::vector<Address>> Bootstrap(const std::string&) override {
    return std::vector<Address>{{"b1", 9092}, {"b2", 9092}};
  }

  void Exchange(const std::string&, broker::BrokerId broker, const Address& address,
                broker::protocol::PeerClient::Encode encode, absl::Duration timeout, Take done) override {
    const int32_t id = calls_.NextId();
    std::string frame;
    encode(id, &frame);
    // Like the brokers' other timeouts, it is shorter here.
    calls_.Exchange(
        address.host.at(1) - '0', id, std::move(frame), timeout / 10,
        [this, broker, timeout, done = std::move(done)](auto answer) mutable {
          if (!answer.ok()) return done(answer, nullptr);
          if (faults_.cut_one_in != 0 && faults_.random.OneIn(faults_.cut_one_in)) {
            ++faults_.cut;
            answer = answer->substr(0, faults_.random.Below(answer->size()));
          }
          Carry({broker, std::string(*answer), answer->size(), timeout / 10, std::move(done)}, faults_.round_trip);
        });
  }

  bool Receives(const std::string&, broker::BrokerId broker) const override {
    return arriving_.contains(broker) && arriving_.at(broker) > 0;
  }

 private:
  static constexpr int kStepsPerSecond = 20;
  struct Response {
    broker::BrokerId broker;
    std::string bytes;
    size_t missing = 0;
    absl::Duration timeout;  // what is left of it
    Take done;
    bool begun = false;
  };

  // The rate may change while a response is under way.
  void Carry(Response response, absl::Duration delay) {
    response.timeout -= delay;
    loop_->PostAfter(delay, scope_.Bind([this, response = std::move(response)]() mutable {
      if (const size_t step = faults_.rate / kStepsPerSecond; response.missing > step) {
        response.missing -= step;
        arriving_[response.broker] += std::exchange(response.begun, true) ? 0 : 1;
        return Carry(std::move(response), absl::Seconds(1) / kStepsPerSecond);
      }
      arriving_[response.broker] -= response.begun ? 1 : 0;
      faults_.slow += response.timeout < absl::ZeroDuration() ? 1 : 0;
      response.done(std::string_view(response.bytes), nullptr);
    }));
  }

  Calls calls_;
  Executor* const loop_;
  Faults& faults_;
  std::map<broker::BrokerId, int> arriving_;
  TaskScope scope_;
};

}  // namespace synod::sim
