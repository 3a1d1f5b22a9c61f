// A campaign: an ensemble of real processes, all workloads at once, faults for some minutes, and a report.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"

namespace synod::testing {

struct CampaignOptions {
  absl::Duration length = absl::Minutes(1);  // of the time with faults
  int servers = 3;
  bool brokers = false;    // three of them on top, with messages and faults of their own
  bool secure = false;     // mutual TLS, authentication, ACLs and audit logs everywhere
  bool anomalies = false;  // also AnomalyLoad; it needs brokers, and plaintext
  uint64_t seed = 1;
  // Those that come, of FaultKinds: each at least once, be the length what it may. Empty: any, as far as there is time.
  std::vector<std::string> faults;
  std::string directory;  // for the report, and after a failure for histories, logs and data; it is there
};

// The kinds of fault that can hit such an ensemble.
std::vector<std::string> FaultKinds(const CampaignOptions& options);

// Runs it and prints the report; the last line is `N passed, N failed`. Returns how many failed.
int RunCampaign(const CampaignOptions& options);

}  // namespace synod::testing
