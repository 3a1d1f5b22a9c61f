#include "broker/tools/backup/restore.h"

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/status_macros.h"

namespace synod::topic_backup {
namespace {

// A new leader takes nothing until its log is replicated, and says so only then.
constexpr int kIdleAppendsMax = 10;

class Restorer {
 public:
  Restorer(ObjectStore* store, const TopicCopy& copy, Target target) : store_(store), copy_(copy), target_(target) {}

  absl::Status Run(ChunkDone done) {
    SYNOD_ASSIGN_OR_RETURN(ends_, ReadEnds());
    bool resumes = false;
    for (size_t i = 0; i < ends_.size(); ++i) resumes |= ends_[i] > copy_.partitions[i].start;
    for (const Span& span : copy_.spans) {
      for (uint64_t number = span.first; number < span.end; ++number) {
        const std::string name = span.ChunkName(number);
        std::vector<Piece> pieces;
        if (resumes) {
          SYNOD_ASSIGN_OR_RETURN(pieces, ReadChunk(store_, name, nullptr));
          resumes = std::ranges::all_of(pieces, [this](const Piece& piece) { return IsThere(piece); });
        }
        if (!resumes) {
          std::string bytes;
          SYNOD_ASSIGN_OR_RETURN(pieces, ReadChunk(store_, name, &bytes));
          SYNOD_RETURN_IF_ERROR(Send(name, pieces, bytes));
        }
        uint64_t bytes = 0;
        for (const Piece& piece : pieces) bytes += piece.bytes;
        SYNOD_RETURN_IF_ERROR(done(bytes));
      }
    }
    SYNOD_ASSIGN_OR_RETURN(ends_, ReadEnds());
    for (size_t i = 0; i < ends_.size(); ++i) {
      if (ends_[i] == copy_.partitions[i].end) continue;
      return absl::DataLossError(absl::StrCat("partition ", i, " ends at offset ", ends_[i],
                                              ", but the restore point has ", copy_.partitions[i].end));
    }
    return absl::OkStatus();
  }

 private:
  using Queues = std::map<int32_t, std::deque<std::pair<Piece, std::string_view>>>;

  absl::StatusOr<std::vector<int64_t>> ReadEnds() {
    std::vector<Append> appends;
    appends.reserve(copy_.partitions.size());
    for (int32_t i = 0; i < std::ssize(copy_.partitions); ++i) appends.push_back({i, copy_.partitions[i].start});
    return target_(appends);
  }

  bool IsThere(const Piece& piece) const {
    return piece.partition < std::ssize(ends_) && piece.to <= ends_[piece.partition];
  }

  // The next piece of each partition, without the batches that its log has.
  absl::StatusOr<std::vector<Append>> NextAppends(const std::string& name, Queues* queues) const {
    std::vector<Append> appends;
    for (auto& [partition, queue] : *queues) {
      while (!queue.empty() && IsThere(queue.front().first)) queue.pop_front();
      if (queue.empty()) continue;
      auto [piece, batches] = queue.front();
      if (partition >= std::ssize(ends_) || piece.from > ends_[partition] ||
          piece.to > copy_.partitions[partition].end) {
        return absl::DataLossError(absl::StrCat(store_->Where(name), " has offsets ", piece.from, " to ", piece.to - 1,
                                                " of partition ", partition, ", which do not continue it"));
      }
      while (broker::BatchHeader::Decode(batches).next_offset() <= ends_[partition])
        batches.remove_prefix(broker::BatchHeader::Decode(batches).size_bytes());
      appends.push_back({partition, copy_.partitions[partition].start, ends_[partition], batches});
    }
    return appends;
  }

  absl::Status Send(const std::string& name, const std::vector<Piece>& pieces, std::string_view bytes) {
    Queues queues;
    for (const Piece& piece : pieces) {
      queues[piece.partition].emplace_back(piece, bytes.substr(0, piece.bytes));
      bytes.remove_prefix(piece.bytes);
    }
    for (int idle = 0; idle < kIdleAppendsMax; ++idle) {
      SYNOD_ASSIGN_OR_RETURN(const std::vector<Append> appends, NextAppends(name, &queues));
      if (appends.empty()) return absl::OkStatus();
      SYNOD_ASSIGN_OR_RETURN(const std::vector<int64_t> ends, target_(appends));
      for (size_t i = 0; i < appends.size(); ++i) {
        if (ends[i] < appends[i].end)
          return absl::UnavailableError(absl::StrCat("partition ", appends[i].partition, " has lost restored records"));
        if (ends[i] > appends[i].end) idle = -1;
        ends_[appends[i].partition] = ends[i];
      }
    }
    return absl::UnavailableError("the leaders do not take the records of " + store_->Where(name));
  }

  ObjectStore* const store_;
  const TopicCopy& copy_;
  const Target target_;
  std::vector<int64_t> ends_;
};

}  // namespace

absl::Status Restore(ObjectStore* store, const TopicCopy& copy, Target target, ChunkDone done) {
  return Restorer(store, copy, target).Run(done);
}

absl::Status Verify(ObjectStore* store, const TopicCopy& copy, ChunkDone done) {
  std::vector<int64_t> ends(copy.partitions.size());
  const auto count = [&ends](const std::vector<Append>& appends) -> absl::StatusOr<std::vector<int64_t>> {
    std::vector<int64_t> answer;
    for (const Append& append : appends) {
      int64_t& end = ends[append.partition];
      end = std::max(end, append.start);
      for (std::string_view rest = append.batches; !rest.empty();) {
        const broker::BatchHeader batch = broker::BatchHeader::Decode(rest);
        end = batch.next_offset();
        rest.remove_prefix(batch.size_bytes());
      }
      answer.push_back(end);
    }
    return answer;
  };
  return Restore(store, copy, count, done);
}

}  // namespace synod::topic_backup
