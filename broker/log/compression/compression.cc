#include "broker/log/compression/compression.h"

#include <lz4frame.h>
#include <lz4hc.h>
#include <snappy.h>
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <array>
#include <memory>

#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"

namespace synod::broker::log {
namespace {

// What the streaming codecs unpack at a time.
constexpr size_t kStep = 64 << 10;
constexpr int kGzipWindow = 15 + 16;  // the largest window, with the header of gzip

// A zstd context that an unusual batch has made larger than this is not kept.
constexpr size_t kKeptContextBytes = 16 << 20;

absl::Status Malformed(Codec codec) {
  return absl::InvalidArgumentError(absl::StrCat("the records are not valid ", Sv(CodecName(codec)), " data"));
}

absl::Status TooLarge(size_t max_bytes) {
  return absl::ResourceExhaustedError(absl::StrCat("the records decompress to more than ", max_bytes, " bytes"));
}

// The Un* functions make one call to their library. It consumes the start of `in`, and writes to `out` from `*used` on.
// They return whether the input is finished.
absl::StatusOr<bool> Ungzip(z_stream& stream, std::string_view* in, std::string* out, size_t* used) {
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(in->data()));
  stream.avail_in = static_cast<uInt>(in->size());
  stream.next_out = reinterpret_cast<Bytef*>(out->data() + *used);
  stream.avail_out = static_cast<uInt>(out->size() - *used);
  const int result = inflate(&stream, Z_NO_FLUSH);
  *used = out->size() - stream.avail_out;
  in->remove_prefix(in->size() - stream.avail_in);
  if (result == Z_STREAM_END && inflateReset(&stream) == Z_OK) return in->empty();  // members may follow each other
  if (result != Z_OK || (in->empty() && stream.avail_out != 0)) return Malformed(Codec::kGzip);
  return false;
}

std::string Gzip(std::string_view in, int level) {
  z_stream stream{};
  SYNOD_CHECK_EQ(deflateInit2(&stream, level, Z_DEFLATED, kGzipWindow, 8, Z_DEFAULT_STRATEGY), Z_OK);
  std::string out(deflateBound(&stream, in.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(in.data()));
  stream.avail_in = static_cast<uInt>(in.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  SYNOD_CHECK_EQ(deflate(&stream, Z_FINISH), Z_STREAM_END);
  out.resize(stream.total_out);
  deflateEnd(&stream);
  return out;
}

// Java's snappy stream: this, two versions, then blocks behind their length. Others send one bare block.
constexpr std::string_view kXerial("\x82SNAPPY\0", 8);
constexpr size_t kXerialHeader = 16;
constexpr size_t kXerialBlock = 32 << 10;

uint32_t BigEndian(std::string_view in) {
  uint32_t v = 0;
  for (size_t i = 0; i < 4; ++i) v = (v << 8) | static_cast<uint8_t>(in[i]);
  return v;
}

void PutBigEndian(uint32_t v, std::string* out) {
  for (int shift = 24; shift >= 0; shift -= 8) out->push_back(static_cast<char>(v >> shift));
}

absl::Status AddSnappyBlock(std::string_view block, size_t max_bytes, std::string* out, size_t* used) {
  size_t size = 0;
  if (!snappy::GetUncompressedLength(block.data(), block.size(), &size)) return Malformed(Codec::kSnappy);
  if (size > max_bytes - *used) return TooLarge(max_bytes);
  if (*used + size > out->size()) {
    // The length is the sender's word: it is not given memory before the block is known to be sound.
    if (size > kStep && !snappy::IsValidCompressedBuffer(block.data(), block.size())) return Malformed(Codec::kSnappy);
    out->resize(*used + size);
  }
  if (!snappy::RawUncompress(block.data(), block.size(), out->data() + *used)) return Malformed(Codec::kSnappy);
  *used += size;
  return absl::OkStatus();
}

// `in` follows the header of Java's stream.
absl::StatusOr<bool> Unxerial(std::string_view* in, size_t max_bytes, std::string* out, size_t* used) {
  if (in->empty()) return true;
  if (in->size() < 4 || BigEndian(*in) > in->size() - 4) return Malformed(Codec::kSnappy);
  const std::string_view block = in->substr(4, BigEndian(*in));
  SYNOD_RETURN_IF_ERROR(AddSnappyBlock(block, max_bytes, out, used));
  in->remove_prefix(4 + block.size());
  return in->empty();
}

std::string Snappy(std::string_view in) {
  std::string out(kXerial);
  PutBigEndian(1, &out);
  PutBigEndian(1, &out);
  while (!in.empty()) {
    std::string block;
    const size_t n = std::min(in.size(), kXerialBlock);
    snappy::Compress(in.data(), n, &block);
    PutBigEndian(static_cast<uint32_t>(block.size()), &out);
    out += block;
    in.remove_prefix(n);
  }
  return out;
}

absl::StatusOr<bool> Unlz4(LZ4F_dctx* context, std::string_view* in, std::string* out, size_t* used) {
  size_t room = out->size() - *used;
  size_t taken = in->size();
  const size_t hint = LZ4F_decompress(context, out->data() + *used, &room, in->data(), &taken, nullptr);
  if (LZ4F_isError(hint) || (room == 0 && taken == 0)) return Malformed(Codec::kLz4);
  *used += room;
  in->remove_prefix(taken);
  return in->empty() && hint == 0;  // 0: a frame is complete
}

std::string Lz4(std::string_view in, std::optional<int> level) {
  LZ4F_preferences_t preferences{};
  // In Kafka the default level selects the fast compressor, and every other level the high-compression one.
  constexpr int kFastLevel = 9;
  if (level && *level != kFastLevel) preferences.compressionLevel = std::max(*level, LZ4HC_CLEVEL_MIN);
  preferences.frameInfo.blockMode = LZ4F_blockIndependent;  // Java's reader knows no other
  preferences.frameInfo.blockSizeID = LZ4F_max64KB;
  std::string out(LZ4F_compressFrameBound(in.size(), &preferences), '\0');
  const size_t size = LZ4F_compressFrame(out.data(), out.size(), in.data(), in.size(), &preferences);
  SYNOD_CHECK(!LZ4F_isError(size)) << LZ4F_getErrorName(size);
  out.resize(size);
  return out;
}

absl::StatusOr<bool> Unzstd(ZSTD_DCtx* context, std::string_view* in, std::string* out, size_t* used) {
  ZSTD_inBuffer from{in->data(), in->size(), 0};
  ZSTD_outBuffer to{out->data() + *used, out->size() - *used, 0};
  const size_t hint = ZSTD_decompressStream(context, &to, &from);
  if (ZSTD_isError(hint) || (to.pos == 0 && from.pos == 0 && hint != 0)) return Malformed(Codec::kZstd);
  *used += to.pos;
  in->remove_prefix(from.pos);
  return in->empty() && hint == 0;
}

std::string Zstd(ZSTD_CCtx* context, std::string_view in, int level) {
  std::string out(ZSTD_compressBound(in.size()), '\0');
  const size_t size = ZSTD_compressCCtx(context, out.data(), out.size(), in.data(), in.size(), level);
  SYNOD_CHECK(!ZSTD_isError(size)) << ZSTD_getErrorName(size);
  out.resize(size);
  return out;
}

uint32_t LittleEndian(std::string_view in) {
  uint32_t v = 0;
  for (size_t i = 4; i > 0; --i) v = (v << 8) | static_cast<uint8_t>(in[i - 1]);
  return v;
}

// Kafka's Lz4BlockInputStream reads one frame of independent blocks, and stops at the first empty block.
std::string_view UnportableLz4(std::string_view in) {
  constexpr uint32_t kMagic = 0x184d2204, kStored = 0x80000000;
  constexpr uint8_t kIndependent = 0x20, kBlockChecksums = 0x10, kContentSize = 0x08, kContentChecksum = 0x04,
                    kDictionary = 0x01;
  if (in.size() < 7 || LittleEndian(in) != kMagic) return "the records do not begin with an LZ4 frame";
  const auto flags = static_cast<uint8_t>(in[4]);
  if ((flags & kIndependent) == 0) return "the LZ4 frame has linked blocks; compress with independent blocks";
  if ((flags & kDictionary) != 0) return "the LZ4 frame names a dictionary";
  bool after_empty = false;
  for (size_t at = (flags & kContentSize) != 0 ? 15 : 7; at + 4 <= in.size();) {
    const uint32_t word = LittleEndian(in.substr(at));
    at += 4;
    if (word == 0) {
      at += (flags & kContentChecksum) != 0 ? 4 : 0;
      if (at > in.size()) break;
      return at == in.size() ? "" : "bytes follow the end of the LZ4 frame";
    }
    if (after_empty) return "the LZ4 frame continues after an empty block";
    after_empty = word == kStored || word == 1;  // one compressed byte holds no data
    at += size_t{word & ~kStored} + ((flags & kBlockChecksums) != 0 ? 4 : 0);
  }
  return "the LZ4 frame is truncated";
}

// Java decodes as a stream, with the library's default limit on the window. Decoding in one pass ignores that limit.
std::string_view UnportableZstd(std::string_view in) {
  constexpr uint64_t kWindowMax = uint64_t{1} << 27;
  constexpr uint8_t kSingleSegment = 0x20;     // the window is the content
  constexpr uint8_t kDescriptorMax = 17 << 3;  // exponent and mantissa of kWindowMax
  while (!in.empty()) {
    const size_t size = ZSTD_findFrameCompressedSize(in.data(), in.size());
    if (ZSTD_isError(size) || size < 8) return "the records are not complete zstd frames";
    if (const uint32_t magic = LittleEndian(in); magic == ZSTD_MAGICNUMBER) {
      const bool too_wide = (static_cast<uint8_t>(in[4]) & kSingleSegment) != 0
                                ? ZSTD_getFrameContentSize(in.data(), size) > kWindowMax
                                : static_cast<uint8_t>(in[5]) > kDescriptorMax;
      if (too_wide) return "the zstd frame needs a window of more than 128 MiB";
    } else if ((magic & ZSTD_MAGIC_SKIPPABLE_MASK) != ZSTD_MAGIC_SKIPPABLE_START) {
      return "the zstd frame has a format from before version 0.8";
    }
    in.remove_prefix(size);
  }
  return {};
}

std::string_view UnportableSnappy(std::string_view in) {
  if (!in.starts_with(kXerial) || in.size() < kXerialHeader) return {};
  const auto version = static_cast<int32_t>(BigEndian(in.substr(kXerial.size())));
  return version < 1 ? "the snappy stream has a version below 1" : "";
}

}  // namespace

// Each is created on first use.
struct Codecs::Contexts {
  Contexts() = default;
  Contexts(const Contexts&) = delete;
  ~Contexts() {
    if (gzip.state != nullptr) inflateEnd(&gzip);
  }

  z_stream gzip{};
  std::unique_ptr<LZ4F_dctx, size_t (*)(LZ4F_dctx*)> lz4{nullptr, LZ4F_freeDecompressionContext};
  std::unique_ptr<ZSTD_DCtx, size_t (*)(ZSTD_DCtx*)> zstd{nullptr, ZSTD_freeDCtx};
  std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> zstd_writer{nullptr, ZSTD_freeCCtx};
};

Codecs::Codecs(int zstd_window_log) : contexts_(std::make_unique<Contexts>()), zstd_window_log_(zstd_window_log) {}
Codecs::~Codecs() = default;

void Codecs::Begin(Codec codec, std::string_view in) {
  Contexts& kept = *contexts_;
  if (!finished_) {  // the previous input stopped inside a frame
    kept.lz4.reset();
    kept.zstd.reset();
  }
  codec_ = codec;
  finished_ = false;
  xerial_ = codec == Codec::kSnappy && in.starts_with(kXerial) && in.size() >= kXerialHeader;
  in_ = in.substr(xerial_ ? kXerialHeader : 0);
  if (codec == Codec::kGzip) {
    SYNOD_CHECK_EQ(kept.gzip.state == nullptr ? inflateInit2(&kept.gzip, kGzipWindow) : inflateReset(&kept.gzip), Z_OK);
  } else if (codec == Codec::kLz4 && kept.lz4 == nullptr) {
    LZ4F_dctx* context = nullptr;
    SYNOD_CHECK(!LZ4F_isError(LZ4F_createDecompressionContext(&context, LZ4F_VERSION)));
    kept.lz4.reset(context);
  } else if (codec == Codec::kZstd && kept.zstd == nullptr) {
    kept.zstd.reset(ZSTD_createDCtx());
    ZSTD_DCtx_setParameter(kept.zstd.get(), ZSTD_d_windowLogMax, zstd_window_log_);
  }
}

absl::StatusOr<bool> Codecs::Step(size_t max_bytes, std::string* out, size_t* used) {
  if (xerial_) return Unxerial(&in_, max_bytes, out, used);
  if (codec_ == Codec::kSnappy) {
    SYNOD_RETURN_IF_ERROR(AddSnappyBlock(in_, max_bytes, out, used));
    return true;
  }
  // One byte more than allowed, to tell a result of exactly max_bytes from a larger one.
  if (*used == out->size()) out->resize(std::min(max_bytes + 1, std::max(kStep, 2 * out->size() + 1)));
  if (codec_ == Codec::kGzip) return Ungzip(contexts_->gzip, &in_, out, used);
  if (codec_ == Codec::kLz4) return Unlz4(contexts_->lz4.get(), &in_, out, used);
  if (codec_ == Codec::kZstd) return Unzstd(contexts_->zstd.get(), &in_, out, used);
  if (codec_ != Codec::kNone) return Malformed(codec_);
  const size_t copied = in_.copy(out->data() + *used, out->size() - *used);
  *used += copied;
  in_.remove_prefix(copied);
  return in_.empty();
}

absl::Status Codecs::Continue(size_t max_bytes, std::string* buffer, size_t* used) {
  const absl::StatusOr<bool> finished = Step(max_bytes, buffer, used);
  finished_ = finished.ok() && *finished;
  return finished.ok() && *used > max_bytes ? TooLarge(max_bytes) : finished.status();
}

absl::StatusOr<size_t> Codecs::Decompress(Codec codec, std::string_view in, size_t max_bytes, std::string* buffer) {
  Begin(codec, in);
  size_t used = 0;
  absl::Status status;
  while (status.ok() && !finished_) status = Continue(max_bytes, buffer, &used);
  if (codec == Codec::kZstd && ZSTD_sizeof_DCtx(contexts_->zstd.get()) > kKeptContextBytes) contexts_->zstd.reset();
  if (!status.ok()) return status;
  return used;
}

std::string Codecs::Compress(Codec codec, std::string_view in, std::optional<int> level) {
  switch (codec) {
    case Codec::kNone:
      return std::string(in);
    case Codec::kGzip:
      return Gzip(in, level.value_or(Z_DEFAULT_COMPRESSION));
    case Codec::kSnappy:
      return Snappy(in);
    case Codec::kLz4:
      return Lz4(in, level);
    case Codec::kZstd: {
      auto& context = contexts_->zstd_writer;
      if (context == nullptr) context.reset(ZSTD_createCCtx());
      std::string out = Zstd(context.get(), in, level.value_or(ZSTD_CLEVEL_DEFAULT));
      if (ZSTD_sizeof_CCtx(context.get()) > kKeptContextBytes) context.reset();
      return out;
    }
  }
  SYNOD_CHECK(false) << "codec " << static_cast<int>(codec);
  return {};
}

std::string_view UnportableFraming(Codec codec, std::string_view in) {
  if (codec == Codec::kLz4) return UnportableLz4(in);
  if (codec == Codec::kZstd) return UnportableZstd(in);
  if (codec == Codec::kSnappy) return UnportableSnappy(in);
  return {};
}

absl::Status Decompress(Codec codec, std::string_view in, size_t max_bytes, std::string* out) {
  out->clear();
  SYNOD_ASSIGN_OR_RETURN(const size_t size, Codecs().Decompress(codec, in, max_bytes, out));
  out->resize(size);
  return absl::OkStatus();
}

std::string Compress(Codec codec, std::string_view in) { return Codecs().Compress(codec, in, std::nullopt); }

absl::Status UnpackRecords(std::string_view batch, std::string* buffer, std::string_view* records) {
  const Codec codec = BatchHeader::Decode(batch).codec();
  *records = batch.substr(kBatchHeaderBytes);
  if (codec == Codec::kNone) return absl::OkStatus();
  if (absl::Status unpacked = Decompress(codec, *records, kMaxUnpackedBytes, buffer); !unpacked.ok()) return unpacked;
  *records = *buffer;
  return absl::OkStatus();
}

}  // namespace synod::broker::log
