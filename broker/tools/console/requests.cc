#include "broker/tools/console/requests.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/tools/client/fields.h"
#include "coordinator/base/status_macros.h"

namespace synod::console::topics {
namespace {

using kafka::FieldReader;
using kafka::FieldWriter;

// All versions are flexible ones; broker/protocol/messages.txt lists their fields.
struct Api {
  uint16_t key, version;
};
constexpr Api kFetchApi{1, 12};
constexpr Api kListOffsetsApi{2, 6};
constexpr Api kMetadataApi{3, 10};
constexpr Api kOffsetFetchApi{9, 8};
constexpr Api kDescribeGroupsApi{15, 5};
constexpr Api kListGroupsApi{16, 4};
constexpr Api kDescribeConfigsApi{32, 4};

constexpr size_t kMaxResponseBytes = 20 << 20;
constexpr int64_t kFetchBytes = 1 << 20;
constexpr int64_t kMinPartitionFetchBytes = 32 << 10;

absl::Status BrokerError(int16_t code) {
  constexpr int16_t kOffsetOutOfRange = 1, kTopicAuthorizationFailed = 29;
  if (code == 0) return absl::OkStatus();
  if (code == kOffsetOutOfRange) return absl::OutOfRangeError("the offset is out of range");
  if (code == kTopicAuthorizationFailed) return absl::PermissionDeniedError("a Kafka ACL denies the request");
  return absl::AbortedError(absl::StrCat("the broker answered with error code ", code));
}

// `body` lacks the final tagged fields. `read` starts after the throttle time, which all these responses begin with.
absl::Status Exchange(KafkaConnection& connection, Api api, const FieldWriter& body,
                      const std::function<void(FieldReader&)>& read) {
  const std::string request = '\0' + body.bytes() + '\0';
  SYNOD_ASSIGN_OR_RETURN(const std::string response, connection.Call(api.key, api.version, request, kMaxResponseBytes));
  FieldReader in(response);
  in.SkipTags();
  in.Int32();
  read(in);
  return in.ok() ? absl::OkStatus() : absl::UnavailableError("the broker's response is malformed");
}

std::vector<int32_t> ReadIds(FieldReader& in) {
  std::vector<int32_t> ids;
  for (uint64_t left = in.Length(); in.ok() && left > 0; --left) ids.push_back(in.Int32());
  return ids;
}

// The consumer protocol's assignment, which has the old encoding. Clients write it, so it may be anything. One with
// more than `limit` partitions counts as empty.
std::vector<TopicPartition> ReadAssignment(std::string_view bytes, size_t limit) {
  constexpr size_t kMaxTopicName = 249;
  std::vector<TopicPartition> partitions;
  FieldReader in(bytes);
  in.Int16();  // version
  for (int32_t topics = in.Int32(); in.ok() && topics > 0; --topics) {
    const std::string topic(in.Bytes(in.Integer(2)));
    for (int32_t left = in.Int32(); in.ok() && left > 0; --left) {
      if (topic.size() > kMaxTopicName || partitions.size() == limit) return {};
      partitions.push_back({topic, in.Int32()});
    }
  }
  if (!in.ok()) return {};
  std::sort(partitions.begin(), partitions.end());
  return partitions;
}

}  // namespace

const Partition* Metadata::Find(const TopicPartition& partition) const {
  const auto topic = topics.find(partition.topic);
  if (topic == topics.end()) return nullptr;
  const auto found = topic->second.partitions.find(partition.partition);
  return found == topic->second.partitions.end() ? nullptr : &found->second;
}

std::string Metadata::LeaderAddress(const TopicPartition& partition) const {
  const Partition* const found = Find(partition);
  const auto leader = found == nullptr ? brokers.end() : brokers.find(found->leader);
  return leader == brokers.end() ? "" : leader->second.address;
}

absl::StatusOr<Metadata> GetMetadata(KafkaConnection& connection) {
  FieldWriter out;
  out.Null().Integer(0, 3);  // all topics; no automatic creation and no authorized operations
  Metadata metadata;
  SYNOD_RETURN_IF_ERROR(Exchange(connection, kMetadataApi, out, [&](FieldReader& in) {
    in.ForEach([&] {
      Broker& broker = metadata.brokers[in.Int32()];
      const std::string host(in.String());
      const bool ipv6 = host.find(':') != std::string::npos && !host.starts_with('[');
      broker.address = absl::StrCat(ipv6 ? "[" + host + "]" : host, ":", in.Int32());
      broker.rack = in.NullableString();
    });
    in.String();  // cluster id
    metadata.controller = in.Int32();
    in.ForEach([&] {
      in.Int16();
      Topic& topic = metadata.topics[std::string(in.String())];
      topic.id = in.Bytes(16);
      in.Bytes(1);  // is internal
      in.ForEach([&] {
        in.Int16();
        Partition& partition = topic.partitions[in.Int32()];
        partition.leader = in.Int32();
        in.Int32();  // leader epoch
        partition.replicas = ReadIds(in);
        partition.in_sync = ReadIds(in);
        ReadIds(in);  // offline replicas
      });
      in.Int32();  // authorized operations
    });
  }));
  return metadata;
}

absl::StatusOr<Offsets> ListOffsets(KafkaConnection& connection, const std::vector<TopicPartition>& partitions,
                                    int64_t time) {
  std::map<std::string_view, std::vector<int32_t>> by_topic;
  for (const TopicPartition& partition : partitions) by_topic[partition.topic].push_back(partition.partition);
  FieldWriter out;
  out.Integer(-1, 4).Integer(0, 1).Length(by_topic.size());  // a consumer that reads uncommitted records
  for (const auto& [topic, ids] : by_topic) {
    out.String(topic).Length(ids.size());
    for (const int32_t id : ids) out.Integer(id, 4).Integer(-1, 4).Integer(time, 8).NoTags();
    out.NoTags();
  }
  Offsets offsets;
  SYNOD_RETURN_IF_ERROR(Exchange(connection, kListOffsetsApi, out, [&](FieldReader& in) {
    in.ForEach([&] {
      const std::string topic(in.String());
      in.ForEach([&] {
        const int32_t id = in.Int32();
        const int16_t error = in.Int16();
        in.Bytes(8);  // timestamp
        const int64_t offset = in.Integer(8);
        in.Int32();  // leader epoch
        if (error == 0) offsets[{topic, id}] = offset;
      });
    });
  }));
  return offsets;
}

absl::StatusOr<Settings> DescribeTopicSettings(KafkaConnection& connection, const std::string& topic) {
  constexpr int64_t kTopicResource = 2, kDefaultSource = 5;
  FieldWriter out;
  out.Length(1).Integer(kTopicResource, 1).String(topic).Null().NoTags().Integer(0, 2);  // no synonyms or documentation
  Settings settings;
  SYNOD_RETURN_IF_ERROR(Exchange(connection, kDescribeConfigsApi, out, [&](FieldReader& in) {
    in.ForEach([&] {
      in.Int16();   // with an error there are no settings
      in.String();  // message
      in.Bytes(1);  // resource type
      in.String();  // resource name
      in.ForEach([&] {
        Setting& setting = settings[std::string(in.String())];
        setting.value = in.NullableString();
        in.Bytes(1);  // read-only
        setting.is_default = in.Integer(1) == kDefaultSource;
        in.Bytes(1);  // sensitive
        in.Length();  // synonyms: none
        in.Bytes(1);  // type
        in.String();  // documentation
      });
    });
  }));
  return settings;
}

absl::StatusOr<GroupStates> ListGroups(KafkaConnection& connection) {
  GroupStates groups;
  int16_t error = 0;
  SYNOD_RETURN_IF_ERROR(Exchange(connection, kListGroupsApi, FieldWriter().Length(0), [&](FieldReader& in) {
    error = in.Int16();
    in.ForEach([&] {
      std::string& state = groups[std::string(in.String())];
      in.String();  // protocol type
      state = in.String();
    });
  }));
  SYNOD_RETURN_IF_ERROR(BrokerError(error));
  return groups;
}

absl::Status DescribeGroups(KafkaConnection& connection, std::span<const std::string> groups,
                            const std::function<void(const std::string&, GroupDescription)>& visit) {
  FieldWriter out;
  out.Length(groups.size());
  for (const std::string& group : groups) out.String(group);
  out.Integer(0, 1);  // no authorized operations
  return Exchange(connection, kDescribeGroupsApi, out, [&](FieldReader& in) {
    size_t assignable = 100'000;  // partitions, of all members together
    in.ForEach([&] {
      const int16_t error = in.Int16();
      const std::string name(in.String());
      GroupDescription group;
      group.state = in.String();
      const bool consumers = in.String() == "consumer";
      group.assignor = in.String();
      in.ForEach([&] {
        Member& member = group.members.emplace_back();
        member.id = in.String();
        in.String();  // instance id
        member.client_id = in.String();
        member.host = in.String();
        if (member.host.starts_with('/')) member.host.erase(0, 1);
        in.String();  // subscription
        const std::string_view assignment = in.String();
        if (consumers) member.partitions = ReadAssignment(assignment, assignable);
        assignable -= member.partitions.size();
      });
      in.Int32();  // authorized operations
      if (in.ok() && error == 0) visit(name, std::move(group));
    });
  });
}

absl::Status FetchCommitted(KafkaConnection& connection, std::span<const std::string> groups,
                            const std::function<void(const std::string&, Offsets)>& visit) {
  FieldWriter out;
  out.Length(groups.size());
  for (const std::string& group : groups) out.String(group).Null().NoTags();
  out.Integer(0, 1);  // need not be stable
  return Exchange(connection, kOffsetFetchApi, out, [&](FieldReader& in) {
    in.ForEach([&] {
      const std::string name(in.String());
      Offsets offsets;
      in.ForEach([&] {
        const std::string topic(in.String());
        in.ForEach([&] {
          const int32_t id = in.Int32();
          const int64_t offset = in.Integer(8);
          in.Int32();   // leader epoch
          in.String();  // metadata
          if (in.Int16() == 0 && offset >= 0) offsets[{topic, id}] = offset;
        });
      });
      if (in.Int16() == 0 && in.ok()) visit(name, std::move(offsets));
    });
  });
}

absl::Status Fetch(KafkaConnection& connection, const std::string& topic, const std::map<int32_t, int64_t>& offsets,
                   const std::function<void(const FetchedPartition&)>& visit) {
  const int64_t share = std::max(kMinPartitionFetchBytes, kFetchBytes / std::max<int64_t>(std::ssize(offsets), 1));
  FieldWriter out;
  // A consumer that waits up to 100 ms for one byte, reads uncommitted records, and has no fetch session.
  out.Integer(-1, 4).Integer(100, 4).Integer(1, 4).Integer(kFetchBytes, 4).Integer(0, 1).Integer(0, 4).Integer(-1, 4);
  out.Length(1).String(topic).Length(offsets.size());
  for (const auto& [id, offset] : offsets)
    out.Integer(id, 4).Integer(-1, 4).Integer(offset, 8).Integer(-1, 4).Integer(-1, 8).Integer(share, 4).NoTags();
  out.NoTags().Length(0).String("");  // no forgotten topics and no rack
  int16_t error = 0;
  SYNOD_RETURN_IF_ERROR(Exchange(connection, kFetchApi, out, [&](FieldReader& in) {
    error = in.Int16();
    in.Int32();  // session id
    in.ForEach([&] {
      in.String();
      in.ForEach([&] {
        FetchedPartition fetched;
        fetched.partition = in.Int32();
        fetched.status = BrokerError(in.Int16());
        fetched.end_offset = in.Integer(8);
        in.Bytes(8);  // last stable offset
        fetched.start_offset = in.Integer(8);
        in.ForEach([&] { in.Bytes(16); });  // aborted transactions
        in.Int32();                         // preferred replica
        fetched.batches = in.String();
        if (in.ok()) visit(fetched);
      });
    });
  }));
  return BrokerError(error);
}

}  // namespace synod::console::topics
