"""The known differences between the replies of Apache Kafka 4.4 and Synod. docs/internals/differences.md has a table of them."""
from typing import NamedTuple


class Difference(NamedTuple):
    what: str
    kafka: str
    synod: str
    patterns: list[str]  # of whole lines "API, case: path: Kafka's value, Synod's value"


DIFFERENCES = [
    Difference("Versions that Kafka 4 has removed", "refused", "still served for 13 APIs",
               [r"ApiVersions, .*/api_keys/(2|8|19|20|23|27|29|30|31|32|34|35|76)/min_version: (1, 0|2, [01])"]),
    Difference("The APIs of share and streams groups, delegation tokens and KRaft; UpdateFeatures", "served",
               "[not supported](../compatibility.md#unsupported-features)",
               [r"ApiVersions, .*/api_keys/(38|39|40|55|57|7[789]|8[013-9]|9[0-4]): present, absent",
                r"ShareGroupHeartbeat, .*/error_code: 69, 35"]),
    Difference("Listing delegation tokens on a plaintext listener", "`DELEGATION_TOKEN_REQUEST_NOT_ALLOWED`", "an empty list",
               [r"DescribeDelegationToken, all: /error_code: 64, 0"]),
    Difference("Features in ApiVersions", "seven, most from level 0",
               "`transaction.version`, `group.version` and `synod.acl.ranges`, from level 1",
               [r"ApiVersions, .*_features/(eligible.leader.replicas|kraft|metadata|share|streams).version: present, absent",
                r"ApiVersions, .*_features/synod.acl.ranges: absent, present",
                r"ApiVersions, .*/supported_features/(group|transaction).version(: absent, present|/min_version: 0, 1)"]),
    Difference("SASL on a listener without it", "`ILLEGAL_SASL_STATE`", "`UNSUPPORTED_SASL_MECHANISM`",
               [r"Sasl\w+, plaintext: /error_code: 34, 33"]),
    Difference("The append time in the reply to a duplicate batch, with CreateTime", "the batch's timestamp", "-1, as in the first reply",
               [r"Produce, duplicate: .*/log_append_time_ms: \d+, -1"]),
    Difference("The first leader epoch of a topic", "0",
               "above those of all deleted topics; OffsetFetch leaves out a lower one, unless the topic was copied or recovered",
               [r"\w+Topics, created again: /leader_epoch is 0: True, False"]),
    Difference("The topic id when a creation is only validated", "a random one", "none",
               [r"CreateTopics, validate only: .*/topic_id: another id, no id"]),
    Difference("The default of `message.timestamp.after.max.ms`", "one hour", "no limit, as in Kafka 3",
               [r".*message.timestamp.after.max.ms/value: 3600000, 9223372036854775807"]),
    Difference("`message.downconversion.enable`", "removed", "listed, as in Kafka 3",
               [r".*/configs/message.downconversion.enable: absent, present"]),
    Difference("The source of the default `min.insync.replicas`", "a dynamic default of all brokers", "built in",
               [r".*/min.insync.replicas/(config_)?source: 3, 5", r".*/synonyms/min.insync.replicas\+: present, absent"]),
    Difference("The built-in default among a setting's synonyms", "listed if the broker's key has one",
               "listed for every topic setting, but not after a broker's own value",
               [r"DescribeConfigs, topic: .*/synonyms/[\w.]+: absent, present",
                r"DescribeConfigs, broker: .*/synonyms/[\w.]+\+: present, absent"]),
    Difference("The partitions of a transaction that commits offsets", "include one of `__consumer_offsets`", "only those of its records",
               [r"DescribeTransactions, open: .*/__consumer_offsets: present, absent"]),
    Difference("ConsumerGroupHeartbeat for a group that does not exist", "`GROUP_ID_NOT_FOUND`",
               "`UNKNOWN_MEMBER_ID`, so that the member joins again", [r"ConsumerGroupHeartbeat, unknown group: /error_code: 69, 25"]),
    Difference("OffsetCommit with a generation, to a group that nobody has joined",
               "`UNKNOWN_MEMBER_ID` if it has offsets; otherwise, from version 9, `GROUP_ID_NOT_FOUND`", "`ILLEGAL_GENERATION`",
               [r"OffsetCommit, unknown member: .*/error_code: 25, 22", r"OffsetCommit, unknown group: .*/error_code: 69, 22"]),
    Difference("An unknown topic in the TxnOffsetCommit of a fenced or unknown producer", "`UNKNOWN_TOPIC_OR_PARTITION`",
               "the producer's error", [r"TxnOffsetCommit, (fenced|unknown id): /topics/absent/.*/error_code: 3, 4[79]"]),
]
