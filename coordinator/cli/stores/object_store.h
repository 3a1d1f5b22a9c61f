// Where backups are kept: a directory, or a bucket of an S3-compatible service.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace synod::stores {

inline constexpr size_t kObjectBytesMax = 256 << 20;

// Every call blocks; one thread. Names consist of lower-case letters, digits, '-', '.' and '/'. Errors name the object.
// After Unavailable a call may have taken effect, and another try may succeed.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;
  // The object is durable on return, and is never seen incomplete.
  virtual absl::Status Put(const std::string& name, std::string_view bytes) = 0;
  // Only its last `tail` bytes, unless that is 0. NotFound: there is no such object.
  virtual absl::StatusOr<std::string> Get(const std::string& name, size_t tail) = 0;
  // Visits the names that begin with `folder`, which ends in '/', until one visit fails. A visit may use the store.
  // There can be names that nobody has put: what a killed Put has left begins with the name that it was given.
  virtual absl::Status List(const std::string& folder, absl::FunctionRef<absl::Status(const std::string&)> visit) = 0;
  // OK if there is no such object.
  virtual absl::Status Delete(const std::string& name) = 0;
  // The path or URL of an object, for messages.
  virtual std::string Where(const std::string& name) const = 0;
};

inline bool IsBucketUrl(std::string_view location) { return location.starts_with("s3://"); }

// `location` is a directory, or s3://BUCKET/PREFIX, which needs `config_file`. Requests end with Cancelled once
// `cancelled` returns true. It contacts nobody; InvalidArgument says what is wrong with the location or the file.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenStore(const std::string& location, const std::string& config_file,
                                                       std::function<bool()> cancelled);

}  // namespace synod::stores
