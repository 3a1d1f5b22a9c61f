// Builds the bytes of ZooKeeper's transactions, logs and snapshots, for the tests and fuzzers of their parsers.
#pragma once

#include <zlib.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coordinator/base/bytes.h"
#include "coordinator/base/check.h"
#include "coordinator/migration/zkdata/image.h"
#include "coordinator/migration/zkdata/jute.h"
#include "coordinator/migration/zkdata/snapshot.h"

namespace synod::zkdata::sample {

// Negative, as those of servers 128 and above are.
inline constexpr auto kSession = static_cast<int64_t>(0xc800000400000001);

struct Body {
  int32_t type = 0;
  JuteWriter fields;
};

inline Body Create(std::string_view path, int32_t parent_cversion, bool ephemeral = false) {
  return {1, JuteWriter().Text(path).Text("data").Acl(OpenAcl()).Bool(ephemeral).Int(parent_cversion)};
}
inline Body Delete(std::string_view path) { return {2, JuteWriter().Text(path)}; }
inline Body SetData(std::string_view path, int32_t version) {
  return {5, JuteWriter().Text(path).Int(-1).Int(version)};
}
inline Body Error() { return {-1, JuteWriter().Int(-101)}; }
inline Body OpenSession() { return {-10, JuteWriter().Int(30'000)}; }
inline Body Multi(const std::vector<Body>& parts) {
  Body multi{14, JuteWriter().Int(static_cast<int32_t>(parts.size()))};
  for (const Body& part : parts) multi.fields.Int(part.type).Text(part.fields.bytes());
  return multi;
}

inline std::string Payload(int64_t zxid, const Body& body, std::optional<uint64_t> digest = std::nullopt) {
  JuteWriter out;
  out.Long(kSession).Int(1).Long(zxid).Long(1'000).Int(body.type).Raw(body.fields.bytes());
  if (digest) out.Int(2).Long(static_cast<int64_t>(*digest));
  return out.bytes();
}

inline std::string LogHeader() { return JuteWriter().Raw("ZKLG").Int(2).Long(0).bytes(); }
inline std::string Record(std::string_view payload) {
  return JuteWriter().Long(Adler32(payload)).Text(payload).Raw("B").bytes();
}

// The tree of a new ZooKeeper 3.4.
inline Image NewTree() {
  Image image;
  for (const char* path : {"/", "/zookeeper", "/zookeeper/quota"})
    image.Put(path, {.data = "", .acl = image.Intern(OpenAcl())});
  return image;
}

// As ZooKeeper 3.9 writes it, with the digest and the last zxid.
inline std::string Snapshot(const Image& image) {
  std::string bytes;
  const absl::Status status = WriteSnapshot(image, [&bytes](std::string_view piece) {
    bytes += piece;
    return absl::OkStatus();
  });
  SYNOD_CHECK(status.ok()) << status.ToString();
  JuteWriter out;
  out.Raw(bytes).Long(image.zxid()).Int(2).Long(static_cast<int64_t>(image.digest()));
  out.Long(Adler32(out.bytes())).Text("/").Long(image.zxid());
  return out.Long(Adler32(out.bytes())).Text("/").bytes();
}

// Both store their input, below 64 KiB, as it is, so that the result does not depend on a library's version.
inline std::string Gzip(std::string_view plain) {
  const auto size = static_cast<uint32_t>(plain.size());
  ByteWriter out;
  out.Append({"\x1f\x8b\x08\0\0\0\0\0\0\0\1", 11});
  out.U32(~size << 16 | size);
  out.Append(plain);
  out.U32(static_cast<uint32_t>(crc32(0, reinterpret_cast<const Bytef*>(plain.data()), size)));
  out.U32(size);
  return out.Take();
}
inline std::string Snappy(std::string_view plain) {
  JuteWriter out;
  out.Raw({"\x82SNAPPY\0", 8}).Int(1).Int(1);
  for (size_t at = 0; at < plain.size(); at += 60) {
    const std::string_view piece = plain.substr(at, 60);
    const std::string head = {static_cast<char>(piece.size()), static_cast<char>((piece.size() - 1) << 2)};
    out.Text(head + std::string(piece));
  }
  return out.bytes();
}

// In pieces of at most `step` bytes. `bytes` must outlive it.
inline JuteReader::Source SourceOf(std::string_view bytes, size_t step = SIZE_MAX) {
  return [bytes, step](char* buffer, size_t, size_t room) mutable -> absl::StatusOr<size_t> {
    const size_t size = bytes.copy(buffer, room < step ? room : step);
    bytes.remove_prefix(size);
    return size;
  };
}

}  // namespace synod::zkdata::sample
