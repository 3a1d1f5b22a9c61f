#include "broker/tools/backup/chunk_reader.h"

namespace synod::topic_backup {
namespace {

ChunkReader::Chunk WithPieces(ChunkReader::Chunk chunk, absl::StatusOr<std::vector<Piece>> pieces) {
  chunk.status = pieces.status();
  chunk.pieces = std::move(pieces).value_or(std::vector<Piece>());
  return chunk;
}

ChunkReader::Chunk ReadTailOf(ObjectStore* store, ChunkReader::Chunk chunk) {
  absl::StatusOr<std::string> tail = store->Get(chunk.name, ChunkReader::kTailBytes);
  if (!tail.ok() && !absl::IsNotFound(tail.status())) return WithPieces(std::move(chunk), tail.status());
  const bool whole = tail.ok() && tail->size() < ChunkReader::kTailBytes;
  absl::StatusOr<std::vector<Piece>> pieces = tail.ok() ? DecodeChunk(chunk.name, *tail, whole) : tail.status();
  if (pieces.ok() && whole) chunk.bytes = *std::move(tail);
  // This reads a longer footer, or names what is wrong.
  if (!pieces.ok()) pieces = ReadChunk(store, chunk.name, nullptr);
  return WithPieces(std::move(chunk), std::move(pieces));
}

}  // namespace

uint64_t ChunkReader::Chunk::BatchBytes() const {
  uint64_t sum = 0;
  for (const Piece& piece : pieces) sum += piece.bytes;
  return sum;
}

std::optional<ChunkReader::Chunk> ChunkReader::Take() {
  if (window_.empty()) ReadAhead();
  if (window_.empty()) return std::nullopt;
  Slot slot = std::move(window_.front());
  window_.pop_front();
  if (!slot.chunk.has_value()) slot.chunk = wholes_.Take();
  window_bytes_ -= slot.bytes;
  if (store_->parallelism() > 1) ReadAhead();
  return std::move(slot.chunk);
}

void ChunkReader::ReadAhead() {
  while (std::ssize(window_) < store_->parallelism()) {
    while (!tails_.full()) {
      std::optional<Chunk> named = next_();
      if (!named.has_value()) break;
      tails_.Add([store = store_, chunk = *std::move(named)] { return ReadTailOf(store, chunk); });
    }
    if (!waiting_.has_value() && tails_.empty()) return;
    if (!waiting_.has_value()) waiting_ = tails_.Take();
    const bool lacks_batches = waiting_->status.ok() && waiting_->bytes.empty() && needs_(*waiting_);
    const uint64_t bytes = lacks_batches ? waiting_->BatchBytes() : waiting_->bytes.size();
    if (!window_.empty() && window_bytes_ + bytes > kReadAheadBytes) return;
    window_bytes_ += bytes;
    Slot& slot = window_.emplace_back(Slot{std::exchange(waiting_, std::nullopt), bytes});
    if (!lacks_batches) continue;
    wholes_.Add([store = store_, chunk = *std::exchange(slot.chunk, std::nullopt)]() mutable {
      absl::StatusOr<std::vector<Piece>> pieces = ReadChunk(store, chunk.name, &chunk.bytes);
      return WithPieces(std::move(chunk), std::move(pieces));
    });
  }
}

}  // namespace synod::topic_backup
