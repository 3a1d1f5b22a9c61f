// scripts/chaos.sh: real servers under every fault for some minutes. Without --directory the report stays only after a
// failure.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <iostream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "tests/chaos/campaign/campaign.h"
#include "tests/chaos/campaign/copier.h"

namespace {

// "all", or their names. False: one of them cannot come; says so.
bool ParseFaults(const std::string& names, synod::testing::CampaignOptions* options) {
  const std::vector<std::string> kinds = synod::testing::FaultKinds(*options);
  options->faults = names == "all" ? kinds : std::vector<std::string>(absl::StrSplit(names, ','));
  for (const std::string& name : options->faults) {
    if (std::find(kinds.begin(), kinds.end(), name) != kinds.end()) continue;
    std::cerr << "there is no fault '" << name << "' with " << options->servers << " servers, "
              << (options->brokers ? "" : "no ") << "brokers and " << (options->secure ? "" : "no ")
              << "--secure; there are\n  " << absl::StrJoin(kinds, "\n  ") << "\n";
    return false;
  }
  return true;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc > 1 && argv[1] == synod::testing::kCopierMode) synod::testing::RunCopier({argv + 2, argv + argc});
  synod::testing::CampaignOptions options;
  double minutes = 1;
  std::string faults;
  bool good = true;
  for (int i = 1; good && i < argc; ++i) {
    const std::string name = argv[i];
    if (name == "--brokers" || name == "--secure") {
      (name == "--brokers" ? options.brokers : options.secure) = true;
      continue;
    }
    if (name == "--anomalies") {
      options.anomalies = options.brokers = true;
      continue;
    }
    const std::string value = ++i < argc ? argv[i] : "";
    if (name == "--minutes") {
      good = absl::SimpleAtod(value, &minutes) && minutes > 0;
    } else if (name == "--servers") {
      good = absl::SimpleAtoi(value, &options.servers) && (options.servers == 3 || options.servers == 5);
    } else if (name == "--seed") {
      good = absl::SimpleAtoi(value, &options.seed);
    } else if (name == "--faults") {
      good = !value.empty();
      faults = value;
    } else if (name == "--directory") {
      good = !value.empty();
      options.directory = value;
    } else {
      good = false;
    }
  }
  if (!good || (options.anomalies && options.secure)) {
    std::cerr << "usage: synod-chaos [--minutes N] [--servers 3|5] [--seed S] [--brokers] [--secure | --anomalies] "
                 "[--faults all|KIND,...] [--directory DIR]\n";
    return 2;
  }
  if (!faults.empty() && !ParseFaults(faults, &options)) return 2;
  options.length = absl::Seconds(minutes * 60);
  const bool own_directory = options.directory.empty();
  if (own_directory) {
    std::string pattern = (std::filesystem::temp_directory_path() / "synod-chaos-XXXXXX").string();
    if (mkdtemp(pattern.data()) == nullptr) return 2;
    options.directory = pattern;
  }
  if (std::filesystem::exists(options.directory + "/servers")) {
    std::cerr << options.directory << " holds what is left of an earlier campaign\n";
    return 2;
  }
  std::filesystem::create_directories(options.directory);
  std::cout << "seed " << options.seed << std::endl;
  if (synod::testing::RunCampaign(options) != 0) return 1;
  if (own_directory) std::filesystem::remove_all(options.directory);
  return 0;
}
