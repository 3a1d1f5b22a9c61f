// What real clients sent (tests/interop/kafka/record.py): all of it is understood, and nothing of it lost.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "broker/protocol/headers.h"
#include "tests/support/hex.h"
#include "tests/support/places.h"
#include "tests/unit/broker/protocol/codecs.h"

namespace synod::broker::protocol {
namespace {

TEST(Recorded, RequestsOfAllClientsAreReadToTheLastByte) {
  int clients = 0, requests = 0;
  for (const auto& file : std::filesystem::directory_iterator(SourcePath("tests/unit/broker/protocol/recorded"))) {
    ++clients;
    std::ifstream lines(file.path());
    std::string api, hex;
    for (int version = 0; lines >> api >> version >> hex; ++requests) {
      SCOPED_TRACE(absl::StrCat(file.path().filename().string(), ": ", api, " ", version));
      const std::string frame = BytesOfHex(hex);
      const auto header = ParseRequestHeader(frame);
      ASSERT_TRUE(header.has_value());
      EXPECT_EQ(header->api_version, version);
      const auto codec = Codecs().find({header->api_key, true});
      ASSERT_NE(codec, Codecs().end());
      if (version > codec->second.max_version) {
        // The question which versions there are is the only one that may come in a newer one than we know.
        EXPECT_EQ(api, "ApiVersions");
        continue;
      }
      const absl::StatusOr<std::string> again = codec->second.again(header->body, header->api_version);
      ASSERT_TRUE(again.ok()) << again.status();
      // librdkafka ends ListGroups with a byte too many.
      const size_t more = api == "ListGroups" && file.path().stem() == "librdkafka" ? 1 : 0;
      const std::string_view body = header->body.substr(0, header->body.size() - more);
      EXPECT_EQ(absl::BytesToHexString(*again), absl::BytesToHexString({body.data(), body.size()}));
    }
  }
  EXPECT_GE(clients, 6);
  EXPECT_GE(requests, 100);
}

}  // namespace
}  // namespace synod::broker::protocol
