#include "broker/tools/console/decompressor.h"

#include <lz4frame.h>
#include <snappy.h>
#include <zlib.h>
#include <zstd.h>

#include <string>
#include <utility>

#include "broker/tools/client/fields.h"

namespace synod::console::topics {
namespace {

constexpr size_t kPieceBytes = 64 << 10;

class Uncompressed final : public Decompressor {
 public:
  explicit Uncompressed(std::string_view input) : input_(input) {}
  std::string_view Next() override { return std::exchange(input_, {}); }

 private:
  std::string_view input_;
};

class Gzip final : public Decompressor {
 public:
  explicit Gzip(std::string_view input) {
    constexpr int kWindowWithGzipHeader = 15 + 16;
    stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(input.data()));
    stream_.avail_in = static_cast<uInt>(input.size());
    result_ = inflateInit2(&stream_, kWindowWithGzipHeader);
  }
  ~Gzip() override { inflateEnd(&stream_); }

  std::string_view Next() override {
    stream_.next_out = reinterpret_cast<Bytef*>(piece_.data());
    stream_.avail_out = kPieceBytes;
    while (result_ == Z_OK && stream_.avail_out == kPieceBytes) {
      result_ = inflate(&stream_, Z_NO_FLUSH);
      if (result_ == Z_STREAM_END && stream_.avail_in > 0) result_ = inflateReset(&stream_);  // another member
    }
    return {piece_.data(), kPieceBytes - stream_.avail_out};
  }

 private:
  z_stream stream_{};
  int result_ = Z_OK;
  std::string piece_ = std::string(kPieceBytes, '\0');
};

// Java's clients write a header and blocks with their lengths; others write one bare block.
class Snappy final : public Decompressor {
 public:
  explicit Snappy(std::string_view input)
      : in_(input), bare_bytes_(input.starts_with(std::string_view("\x82SNAPPY\0", 8)) ? 0 : input.size()) {
    if (bare_bytes_ == 0) in_.Bytes(16);
  }

  std::string_view Next() override {
    constexpr size_t kMaxBlockBytes = 32 << 20;
    for (piece_.clear(); piece_.empty();) {
      const std::string_view block = in_.Bytes(bare_bytes_ > 0 ? bare_bytes_ : static_cast<size_t>(in_.Integer(4)));
      size_t size = 0;
      if (!in_.ok() || !snappy::GetUncompressedLength(block.data(), block.size(), &size) || size > kMaxBlockBytes ||
          !snappy::Uncompress(block.data(), block.size(), &piece_))
        return {};
    }
    return piece_;
  }

 private:
  kafka::FieldReader in_;
  const size_t bare_bytes_;
  std::string piece_;
};

class Lz4 final : public Decompressor {
 public:
  explicit Lz4(std::string_view input) : input_(input) { LZ4F_createDecompressionContext(&context_, LZ4F_VERSION); }
  ~Lz4() override { LZ4F_freeDecompressionContext(context_); }

  std::string_view Next() override {
    while (context_ != nullptr) {
      size_t written = kPieceBytes, read = input_.size();
      if (LZ4F_isError(LZ4F_decompress(context_, piece_.data(), &written, input_.data(), &read, nullptr)) != 0) break;
      input_.remove_prefix(read);
      if (written > 0 || read == 0) return {piece_.data(), written};
    }
    return {};
  }

 private:
  std::string_view input_;
  LZ4F_dctx* context_ = nullptr;
  std::string piece_ = std::string(kPieceBytes, '\0');
};

class Zstd final : public Decompressor {
 public:
  explicit Zstd(std::string_view input) : input_{input.data(), input.size(), 0} {
    constexpr int kMaxWindowLog = 25;  // 32 MiB: enough for levels up to 20
    if (context_ != nullptr) ZSTD_DCtx_setParameter(context_, ZSTD_d_windowLogMax, kMaxWindowLog);
  }
  ~Zstd() override { ZSTD_freeDCtx(context_); }

  std::string_view Next() override {
    while (context_ != nullptr) {
      ZSTD_outBuffer output{piece_.data(), kPieceBytes, 0};
      const size_t before = input_.pos;
      if (ZSTD_isError(ZSTD_decompressStream(context_, &output, &input_)) != 0) break;
      if (output.pos > 0 || input_.pos == before) return {piece_.data(), output.pos};
    }
    return {};
  }

 private:
  ZSTD_inBuffer input_;
  ZSTD_DCtx* const context_ = ZSTD_createDCtx();
  std::string piece_ = std::string(kPieceBytes, '\0');
};

}  // namespace

std::unique_ptr<Decompressor> Decompressor::Create(int codec, std::string_view input) {
  if (codec == 0) return std::make_unique<Uncompressed>(input);
  if (codec == 1) return std::make_unique<Gzip>(input);
  if (codec == 2) return std::make_unique<Snappy>(input);
  if (codec == 3) return std::make_unique<Lz4>(input);
  if (codec == 4) return std::make_unique<Zstd>(input);
  return nullptr;
}

}  // namespace synod::console::topics
