#include "coordinator/cli/ensemble/certs_settings.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "coordinator/base/utf8.h"

namespace synod::cli {
namespace {

// Java reads properties files as Latin-1, so everything beyond ASCII is escaped.
std::string PropertyValue(const std::string& text) {
  std::string out;
  const auto unit = [&out](uint32_t value) { absl::StrAppend(&out, "\\u", absl::Hex(value, absl::kZeroPad4)); };
  const bool utf8 = IsUtf8(text);
  for (size_t i = 0; i < text.size();) {
    uint32_t code = static_cast<uint8_t>(text[i++]);
    if (utf8 && code >= 0xc0) {
      const int more = code >= 0xf0 ? 3 : code >= 0xe0 ? 2 : 1;
      code &= 0x3fU >> more;
      for (int n = 0; n < more; ++n) code = code << 6 | (static_cast<uint8_t>(text[i++]) & 0x3fU);
    }
    if (code > 0xffff) {
      unit(0xd800 + ((code - 0x10000) >> 10));
      unit(0xdc00 + (code & 0x3ff));
    } else if (code < ' ' || code > '~' || code == '\\') {
      unit(code);
    } else {
      out += static_cast<char>(code);
    }
  }
  return out;
}

std::string ShellWord(const std::string& text) {
  const bool plain = text.find_first_of(" \t\n'\"\\$`!*?[]{}()<>|&;#") == std::string::npos;
  return plain ? text : "'" + absl::StrReplaceAll(text, {{"'", "'\\''"}}) + "'";
}

// `keys` and `trust` are the prefixes of the keys, such as "ssl.keyStore".
std::string StoreSettings(const std::string& keys, const std::string& trust, const std::string& root,
                          const std::string& directory, const Secret* password) {
  const auto store = [password](const std::string& prefix, const std::string& path) {
    std::string lines = absl::StrCat(prefix, ".location=", PropertyValue(path), "\n", prefix,
                                     password == nullptr ? ".type=PEM\n" : ".type=PKCS12\n");
    if (password != nullptr) absl::StrAppend(&lines, prefix, ".password=", PropertyValue(password->Reveal()), "\n");
    return lines;
  };
  return store(keys, directory + (password == nullptr ? "/keystore.pem" : "/keystore.p12")) +
         store(trust, root + (password == nullptr ? "/ca.pem" : "/truststore.p12"));
}

}  // namespace

std::map<std::string, std::string> ClientConfigFiles(const std::string& root, const std::string& user,
                                                     const Secret& password) {
  const std::string directory = absl::StrCat(root, "/users/", user);
  return {{"zookeeper-client.properties",
           "zookeeper.client.secure=true\nzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty\n" +
               StoreSettings("zookeeper.ssl.keyStore", "zookeeper.ssl.trustStore", root, directory, &password)},
          {"kafka-client.properties",
           "security.protocol=SSL\n" + StoreSettings("ssl.keystore", "ssl.truststore", root, directory, &password)},
          {"kcat.conf", absl::StrCat("security.protocol=SSL\nssl.ca.location=", root,
                                     "/ca.pem\nssl.certificate.location=", directory,
                                     "/cert.pem\nssl.key.location=", directory, "/key.pem\n")}};
}

std::string SettingsToPaste(const std::string& root, const std::string& host, const std::string& user,
                            bool has_broker_user) {
  std::string text;
  if (!host.empty()) {
    const std::string directory = absl::StrCat(root, "/hosts/", host);
    absl::StrAppend(&text, "\n# zoo.cfg on ", host, "\nsecureClientPort=2281\nsecureClientPortAddress=0.0.0.0\n",
                    StoreSettings("ssl.keyStore", "ssl.trustStore", root, directory, nullptr), "sslQuorum=true\n",
                    StoreSettings("ssl.quorum.keyStore", "ssl.quorum.trustStore", root, directory, nullptr));
    absl::StrAppend(
        &text, "\n# server.properties on ", host,
        "\nlisteners=SSL://:9093\ninter.broker.listener.name=SSL\nssl.client.auth=required\n",
        StoreSettings("ssl.keystore", "ssl.truststore", root, directory, nullptr), "zookeeper.ssl.client.enable=true\n",
        StoreSettings("zookeeper.ssl.keystore", "zookeeper.ssl.truststore", root,
                      has_broker_user ? root + "/users/broker" : directory, nullptr),
        has_broker_user ? "zookeeper.set.acl=true\n"
                        : "# For zookeeper.set.acl=true, all brokers need one identity: add --user broker\n");
  }
  if (!user.empty()) {
    const auto file = [&](const char* name) { return ShellWord(absl::StrCat(root, "/users/", user, "/", name)); };
    absl::StrAppend(&text, "\n# Clients of ", user,
                    "\nexport SYNOD_CLIENT_CONFIG=", file("zookeeper-client.properties"),
                    "\nexport SYNOD_COMMAND_CONFIG=", file("kafka-client.properties"),
                    "\nzkCli.sh -server HOST:2281 -client-configuration ", file("zookeeper-client.properties"),
                    "\nkafka-topics.sh --bootstrap-server HOST:9093 --list --command-config ",
                    file("kafka-client.properties"), "\nkcat -b HOST:9093 -L -F ", file("kcat.conf"), "\n");
  }
  return text;
}

}  // namespace synod::cli
