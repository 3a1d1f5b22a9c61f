// Record batches that a fetch response sends straight from their segment file
// (docs/internals/decisions/0032-fetches-from-the-page-cache.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace synod::broker {

// Keeps the file open. Loop thread only, except where said.
class FileRecords {
 public:
  virtual ~FileRecords() = default;

  // A mapping of the file, which stands for the records in a response. Sending them does not read it.
  virtual std::string_view bytes() const = 0;
  virtual int descriptor() const = 0;
  virtual uint64_t position() const = 0;
  // The log was truncated or closed: the file may hold other bytes now, and no more may be sent. Any thread.
  virtual bool revoked() const = 0;
  // Whether `size` bytes from `from` on can be sent without waiting for the disk.
  virtual bool InMemory(size_t from, size_t size) const = 0;
  // Any thread; waits for the disk. Good unless revoked() holds afterwards. nullopt: they cannot be read.
  virtual std::optional<std::string> Read(size_t from, size_t size) const = 0;
};

using FileRecordsList = std::vector<std::shared_ptr<const FileRecords>>;

}  // namespace synod::broker
