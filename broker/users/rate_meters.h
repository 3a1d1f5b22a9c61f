// Measures the byte rates of clients in sampled windows, as Kafka does. Reads no clock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <vector>

#include "absl/time/time.h"
#include "broker/users/quota_window.h"

namespace synod::broker::users {

// One meter for each key. A meter is dropped when its window is empty; beyond `capacity` the least recently charged
// one is dropped early, which forgives its client and harms no other.
class RateMeters {
 public:
  RateMeters(QuotaWindow window, size_t capacity) : window_(window), capacity_(capacity) {}

  // `now` never goes back.
  void Charge(uint64_t key, int64_t bytes, absl::Duration now);
  // How long the client must pause until its average is `rate` bytes per second; zero if it is within it.
  absl::Duration Delay(uint64_t key, double rate, absl::Duration now) const;
  // What a client that was idle may transfer at once.
  double Burst(double rate) const { return rate * absl::ToDoubleSeconds(Earlier()); }
  size_t size() const { return meters_.size(); }

 private:
  struct Sample {
    int64_t number = 0;
    int64_t bytes = 0;
  };
  struct Meter {
    uint64_t key = 0;
    absl::Duration origin;        // when sample 0 began
    std::vector<Sample> samples;  // in order; never empty
  };

  // The samples before the current one, also those from before a client appeared. A lone sample counts as whole.
  absl::Duration Earlier() const { return window_.sample * (window_.samples > 1 ? window_.samples - 1 : 1); }
  int64_t NumberAt(const Meter& meter, absl::Duration now) const { return (now - meter.origin) / window_.sample; }
  bool Expired(const Sample& sample, int64_t current) const { return sample.number <= current - window_.samples; }

  const QuotaWindow window_;
  const size_t capacity_;
  std::list<Meter> meters_;  // the least recently charged first
  std::map<uint64_t, std::list<Meter>::iterator> by_key_;
};

}  // namespace synod::broker::users
