// store_driver LOCATION FILE: makes one call of a store for each line of its input, without retries, and prints the
// status code and the result or the message as one line.
#include <iostream>
#include <sstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/cli/stores/request_queue.h"
#include "coordinator/cli/stores/s3_store.h"

namespace synod::stores {
namespace {

// Puts, gets and deletes `count` objects in parallel.
absl::Status Flood(ObjectStore* store, int count) {
  RequestQueue<absl::Status> queue(store->parallelism());
  for (int i = 0; i < count; ++i) {
    queue.Add([store, name = absl::StrCat("flood/", i)] {
      SYNOD_RETURN_IF_ERROR(store->Put(name, name));
      SYNOD_ASSIGN_OR_RETURN(const std::string bytes, store->Get(name, 0));
      return bytes == name ? store->Delete(name) : absl::DataLossError(name);
    });
  }
  while (!queue.empty()) SYNOD_RETURN_IF_ERROR(queue.Take());
  return absl::OkStatus();
}

absl::Status Call(ObjectStore* store, const std::string& line, std::string* result) {
  std::string verb, name, more;
  std::istringstream(line) >> verb >> name >> more;
  if (verb == "put") return store->Put(name, more);
  if (verb == "delete") return store->Delete(name);
  if (verb == "flood") return Flood(store, std::stoi(name));
  if (verb == "list") {
    return store->ListAfter(name, more, [result](const std::string& found) {
      absl::StrAppend(result, result->empty() ? "" : " ", found);
      return absl::OkStatus();
    });
  }
  if (verb == "time") {
    *result = absl::StrCat(store->WallMillis().value_or(0));
  } else {
    SYNOD_ASSIGN_OR_RETURN(*result, store->Get(name, more.empty() ? 0 : std::stoi(more)));
  }
  return absl::OkStatus();
}

}  // namespace
}  // namespace synod::stores

int main(int argc, char** argv) {
  namespace stores = synod::stores;
  if (argc != 3) return 2;
  const stores::StoreSettings settings{argv[1], argv[2]};
  const auto store = stores::IsBucketUrl(settings.location) ? OpenS3Store(settings) : OpenStore(settings);
  for (std::string line; std::getline(std::cin, line);) {
    std::string result;
    const absl::Status status = store.ok() ? stores::Call(store->get(), line, &result) : store.status();
    std::cout << (status.ok() ? "OK: " + result : status.ToString()) << std::endl;
  }
  return 0;
}
