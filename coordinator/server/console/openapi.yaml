openapi: 3.1.0
info:
  title: Synod console API
  version: "1"
  description: |
    Served on the admin port of every coordinator. `x-access` is the least value of `admin.console.access` that enables an operation.
    Session ids and zxids are hexadecimal strings, because they exceed JavaScript's integers. Times are milliseconds since 1970.
    An unknown or repeated parameter is an error. Later releases may add fields.
servers: [{url: /api/v1}]
security: [{}, {digest: []}]
paths:
  /openapi.yaml:
    get:
      summary: This file
      x-access: status
      responses:
        "200": {description: OK, content: {application/yaml: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /console:
    get:
      summary: What this server's console allows, and who the caller is
      x-access: status
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Console"}}}}
        default: {$ref: "#/components/responses/Error"}

  /overview:
    get:
      summary: The health of the ensemble and its servers. It answers without a quorum
      x-access: status
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Overview"}}}}
        default: {$ref: "#/components/responses/Error"}
  /history:
    get:
      summary: Throughput and latency of the ensemble for each of the last 900 seconds, and its elections
      x-access: status
      parameters:
        - {name: since_ms, in: query, description: Only later samples, schema: {type: integer}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/History"}}}}
        default: {$ref: "#/components/responses/Error"}
  /load:
    get:
      summary: The busiest paths and clients of the ensemble
      x-access: read
      parameters:
        - {name: by, in: query, schema: {type: string, enum: [operations, reads, writes, bytes, watches], default: operations}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100, default: 20}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Load"}}}}
        default: {$ref: "#/components/responses/Error"}
  /subtrees:
    get:
      summary: The largest subtrees directly below a znode
      x-access: read
      parameters:
        - {name: path, in: query, schema: {type: string, default: /}}
        - {name: by, in: query, schema: {type: string, enum: [znodes, bytes], default: znodes}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100, default: 20}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Subtrees"}}}}
        default: {$ref: "#/components/responses/Error"}
  /slow:
    get:
      summary: The latest slow operations of all servers, newest first
      x-access: read
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/SlowOperations"}}}}
        default: {$ref: "#/components/responses/Error"}
  /limits:
    get:
      summary: The limits for tenants, their use, and the shared resources that are short
      x-access: read
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Limits"}}}}
        default: {$ref: "#/components/responses/Error"}
  /sessions:
    get:
      summary: A page of the ensemble's sessions, by id
      x-access: read
      parameters:
        - {$ref: "#/components/parameters/after"}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Sessions"}}}}
        default: {$ref: "#/components/responses/Error"}
  /session:
    get:
      summary: One session, with a page of its ephemeral znodes
      x-access: read
      parameters: [{$ref: "#/components/parameters/session"}, {$ref: "#/components/parameters/after"}]
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/SessionDetail"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Expire a session. It needs an administrator
      x-access: write
      parameters: [{$ref: "#/components/parameters/session"}]
      responses:
        "204": {description: The session has expired}
        default: {$ref: "#/components/responses/Error"}
  /znode/watchers:
    get:
      summary: The sessions that watch a znode, on all servers
      x-access: read
      parameters: [{$ref: "#/components/parameters/path"}]
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Watchers"}}}}
        default: {$ref: "#/components/responses/Error"}

  /znode:
    get:
      summary: A znode's data, Stat and ACL. It needs READ permission; without ADMIN, digests are masked as `user:x`
      x-access: read
      parameters: [{$ref: "#/components/parameters/path"}, {$ref: "#/components/parameters/consistency"}]
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Znode"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      summary: Create a znode
      x-access: write
      parameters:
        - {$ref: "#/components/parameters/path"}
        - {name: mode, in: query, schema: {type: string, enum: [persistent, sequential, container], default: persistent}}
        - {name: acl, in: query, description: "`parent` copies the parent's ACL, which needs READ on it, and ADMIN if it has digests",
           schema: {type: string, enum: [parent, open, creator], default: parent}}
      requestBody: {$ref: "#/components/requestBodies/Data"}
      responses:
        "201": {description: Created, content: {application/json: {schema: {$ref: "#/components/schemas/Written"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      summary: Set a znode's data. Status 409 (BadVersion) if it has changed
      x-access: write
      parameters: [{$ref: "#/components/parameters/path"}, {$ref: "#/components/parameters/version"}, {$ref: "#/components/parameters/czxid"}]
      requestBody: {$ref: "#/components/requestBodies/Data"}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Written"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Delete a znode, or a subtree
      description: |
        Up to 5,000 znodes are counted and deleted atomically. A larger subtree, of at most 1,000,000 descendants, is counted first and
        then deleted in batches, deepest znodes first; that stops with status 409 if it grows beyond `descendants` meanwhile.
      x-access: write
      parameters:
        - {$ref: "#/components/parameters/path"}
        - {$ref: "#/components/parameters/version"}
        - {$ref: "#/components/parameters/czxid"}
        - {name: descendants, in: query, description: "Delete the subtree too, unless it has more descendants than this", schema: {type: integer, minimum: 0}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Deleted"}}}}
        default: {$ref: "#/components/responses/Error"}
  /znode/acl:
    put:
      summary: Replace a znode's ACL. Here `version` is the aversion
      x-access: write
      parameters:
        - {$ref: "#/components/parameters/path"}
        - {$ref: "#/components/parameters/version"}
        - {$ref: "#/components/parameters/czxid"}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Acl"}}}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Written"}}}}
        default: {$ref: "#/components/responses/Error"}
  /znode/data:
    get:
      summary: A znode's data, unchanged
      x-access: read
      parameters: [{$ref: "#/components/parameters/path"}, {$ref: "#/components/parameters/consistency"}]
      responses:
        "200": {description: OK, content: {application/octet-stream: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /znode/children:
    get:
      summary: A page of children, in byte order
      x-access: read
      parameters:
        - {$ref: "#/components/parameters/path"}
        - {$ref: "#/components/parameters/after"}
        - {$ref: "#/components/parameters/consistency"}
        - {name: prefix, in: query, schema: {type: string}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Children"}}}}
        default: {$ref: "#/components/responses/Error"}
  /znode/count:
    get:
      summary: The number of a znode's descendants
      x-access: read
      parameters: [{$ref: "#/components/parameters/path"}]
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Count"}}}}
        default: {$ref: "#/components/responses/Error"}
  /znode/search:
    get:
      summary: Descendants whose name contains a text, ignoring ASCII case. One call scans a bounded part of the subtree
      x-access: read
      parameters:
        - {$ref: "#/components/parameters/path"}
        - {$ref: "#/components/parameters/after"}
        - {name: name, in: query, required: true, schema: {type: string, minLength: 1}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Search"}}}}
        default: {$ref: "#/components/responses/Error"}
  /znode/changes:
    get:
      summary: The latest changes of a subtree that are still in the event window, newest first
      x-access: read
      parameters:
        - {$ref: "#/components/parameters/path"}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Changes"}}}}
        default: {$ref: "#/components/responses/Error"}
  /znode/watch:
    get:
      summary: Every change from now or from a cursor, as one JSON object per line. The first line is a progress mark
      description: |
        A cursor is valid on every server. If the changes after it are no longer known, the error is EventsLost (status 409).
        Changes of znodes that the caller may not read are left out. Only a watch that is not recursive reports `children`.
      x-access: read
      parameters:
        - {$ref: "#/components/parameters/path"}
        - {name: recursive, in: query, schema: {type: boolean, default: false}}
        - {name: after, in: query, description: The cursor of the last line received, schema: {type: string}}
      responses:
        "200": {description: OK, content: {application/x-ndjson: {schema: {$ref: "#/components/schemas/WatchLine"}}}}
        default: {$ref: "#/components/responses/Error"}
  /znode/lock:
    get:
      summary: Who holds the lock or leads the election at a znode, and who waits. Empty if its children are no contenders
      x-access: read
      parameters: [{$ref: "#/components/parameters/path"}]
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Lock"}}}}
        default: {$ref: "#/components/responses/Error"}

  /brokers:
    get:
      summary: The brokers and their health. Empty if none has ever registered
      x-access: read
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Brokers"}}}}
        default: {$ref: "#/components/responses/Error"}
  /topics:
    get:
      summary: All topics, by name
      x-access: read
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Topics"}}}}
        default: {$ref: "#/components/responses/Error"}
  /topic:
    get:
      summary: A topic's partitions and settings
      x-access: read
      parameters: [{$ref: "#/components/parameters/name"}]
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Topic"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      summary: Create a topic. Like every change of topics and groups, it needs an administrator and admin.console.kafkaChanges
      x-access: write
      parameters:
        - {$ref: "#/components/parameters/name"}
        - {name: partitions, in: query, description: By default the brokers' num.partitions, schema: {type: integer, minimum: 1}}
        - {name: replication_factor, in: query, schema: {type: integer, minimum: 1}}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/SettingChanges"}}}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Done"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Delete a topic and its records
      x-access: write
      parameters:
        - {$ref: "#/components/parameters/name"}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Done"}}}}
        default: {$ref: "#/components/responses/Error"}
  /topic/partitions:
    post:
      summary: Add partitions
      x-access: write
      parameters:
        - {$ref: "#/components/parameters/name"}
        - {name: total, in: query, required: true, description: The new number of partitions, schema: {type: integer, minimum: 1}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Done"}}}}
        default: {$ref: "#/components/responses/Error"}
  /topic/election:
    post:
      summary: Elect leaders. An unclean election is for partitions without a leader, and can lose records
      x-access: write
      parameters:
        - {$ref: "#/components/parameters/name"}
        - {$ref: "#/components/parameters/partition"}
        - {name: type, in: query, schema: {type: string, enum: [preferred, unclean], default: preferred}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Elected"}}}}
        default: {$ref: "#/components/responses/Error"}
  /topic/settings:
    post:
      summary: Change some of a topic's settings
      x-access: write
      parameters:
        - {$ref: "#/components/parameters/name"}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/SettingChanges"}}}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Done"}}}}
        default: {$ref: "#/components/responses/Error"}
  /topic/consumers:
    get:
      summary: The groups that have a commit or a member in a topic, with their lag in it
      x-access: read
      parameters:
        - {$ref: "#/components/parameters/name"}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Groups"}}}}
        default: {$ref: "#/components/responses/Error"}
  /topic/offsets:
    get:
      summary: Each partition's first offset at or after a time
      x-access: read
      parameters:
        - {$ref: "#/components/parameters/name"}
        - {name: time_ms, in: query, schema: {type: integer, minimum: 0, default: 0}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/TimedOffsets"}}}}
        default: {$ref: "#/components/responses/Error"}
  /topic/record:
    get:
      summary: The bytes of a record's value, key or header, whole. Status 404 if it is null
      x-access: read
      parameters:
        - {$ref: "#/components/parameters/name"}
        - {name: partition, in: query, required: true, schema: {type: integer, minimum: 0}}
        - {name: offset, in: query, required: true, schema: {type: integer, minimum: 0}}
        - {name: part, in: query, schema: {type: string, enum: [value, key, header], default: value}}
        - {name: header, in: query, description: The header's position, schema: {type: integer, minimum: 0, default: 0}}
        - {name: decoded, in: query, description: The JSON of a key or value with a schema instead of its bytes, schema: {type: boolean, default: false}}
      responses:
        "200": {description: OK, content: {application/octet-stream: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /topic/records:
    post:
      summary: Produce one record with acks=all. Without a partition, the key chooses it as in the Java producer
      x-access: write
      parameters:
        - {$ref: "#/components/parameters/name"}
        - {name: partition, in: query, schema: {type: integer, minimum: 0}}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/NewRecord"}}}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Produced"}}}}
        default: {$ref: "#/components/responses/Error"}
    get:
      summary: Records from an offset, a time or a cursor; with none, the latest, or the first matches of a filter. In order of offset, and across partitions of time
      x-access: read
      parameters:
        - {$ref: "#/components/parameters/name"}
        - {$ref: "#/components/parameters/partition"}
        - {$ref: "#/components/parameters/isolation"}
        - {name: offset, in: query, schema: {type: integer, minimum: 0}}
        - {name: time_ms, in: query, schema: {type: integer, minimum: 0}}
        - {name: after, in: query, description: An earlier page's `newer`, schema: {type: string}}
        - {name: before, in: query, description: An earlier page's `older`. Not with a filter, schema: {type: string}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 500, default: 50}}
        - {name: key, in: query, description: Only records whose key contains this, schema: {type: string}}
        - {name: value, in: query, description: "Only records whose value contains this. In JSON, escapes make no difference to any filter", schema: {type: string}}
        - {name: header, in: query, description: "Only records with the header NAME, or with NAME=TEXT those whose header contains TEXT", schema: {type: string}}
        - {name: exact, in: query, description: "The filters match the whole text, not a part", schema: {type: boolean, default: false}}
        - {name: scan_bytes, in: query, description: "A search starts no further fetch after this many bytes; continue it with the cursor",
           schema: {type: integer, minimum: 1, maximum: 67108864, default: 16777216}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Records"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Delete a partition's oldest records
      x-access: write
      parameters:
        - {$ref: "#/components/parameters/name"}
        - {name: partition, in: query, required: true, schema: {type: integer, minimum: 0}}
        - {name: before, in: query, required: true, description: The first offset to keep, schema: {type: integer, minimum: 0}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Done"}}}}
        default: {$ref: "#/components/responses/Error"}
  /topic/tail:
    get:
      summary: New records as they arrive, as one JSON object per line. The first line is a progress mark
      x-access: read
      parameters:
        - {$ref: "#/components/parameters/name"}
        - {$ref: "#/components/parameters/partition"}
        - {$ref: "#/components/parameters/isolation"}
      responses:
        "200": {description: OK, content: {application/x-ndjson: {schema: {$ref: "#/components/schemas/TailLine"}}}}
        default: {$ref: "#/components/responses/Error"}
  /groups:
    get:
      summary: All consumer groups and share groups, by name
      x-access: read
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Groups"}}}}
        default: {$ref: "#/components/responses/Error"}
  /group:
    get:
      summary: A group's members, offsets and lag over time
      x-access: read
      parameters: [{$ref: "#/components/parameters/name"}]
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Group"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Delete a group that has no members, with its offsets
      x-access: write
      parameters:
        - {$ref: "#/components/parameters/name"}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Done"}}}}
        default: {$ref: "#/components/responses/Error"}
  /group/offsets:
    post:
      summary: Commit offsets for a group that has no members, or set the start offsets of such a share group
      x-access: write
      parameters:
        - {$ref: "#/components/parameters/name"}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/NewOffsets"}}}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Done"}}}}
        default: {$ref: "#/components/responses/Error"}
  /traffic:
    get:
      summary: What was written during the last hour, as the brokers remember it
      x-access: read
      parameters:
        - {name: name, in: query, description: A topic; by default all, schema: {type: string}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Traffic"}}}}
        default: {$ref: "#/components/responses/Error"}
  /transactions:
    get:
      summary: The transactions that are open or being completed
      x-access: read
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Transactions"}}}}
        default: {$ref: "#/components/responses/Error"}
  /transaction:
    delete:
      summary: Abort an open transaction, and fence its producer
      x-access: write
      parameters:
        - {name: id, in: query, required: true, schema: {type: string}}
        - {name: start_time_ms, in: query, required: true, description: "As listed, so that no later transaction is aborted", schema: {type: integer, minimum: 0}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Done"}}}}
        default: {$ref: "#/components/responses/Error"}
  /broker/settings:
    get:
      summary: A running broker's settings
      x-access: read
      parameters:
        - {name: id, in: query, description: A broker; by default the settings of all brokers, schema: {type: integer, minimum: 0}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/BrokerSettings"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      summary: Change some settings of running brokers
      x-access: write
      parameters:
        - {name: id, in: query, description: A broker; by default the settings of all brokers, schema: {type: integer, minimum: 0}}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/SettingChanges"}}}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Done"}}}}
        default: {$ref: "#/components/responses/Error"}
  /acls:
    get:
      summary: Kafka's ACLs
      x-access: read
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/KafkaAcls"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      summary: Add one of Kafka's ACLs
      x-access: write
      parameters:
        - {name: resource_type, in: query, required: true, description: "Such as Topic", schema: {type: string}}
        - {name: name, in: query, required: true, description: "The resource's name, or * for all", schema: {type: string}}
        - {name: prefixed, in: query, schema: {type: boolean, default: false}}
        - {name: principal, in: query, required: true, description: "Such as User:alice", schema: {type: string}}
        - {name: permission, in: query, required: true, description: Allow or Deny, schema: {type: string}}
        - {name: operation, in: query, required: true, description: "Such as Read", schema: {type: string}}
        - {name: host, in: query, required: true, description: "An address, a range, or * for all", schema: {type: string}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Done"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Remove the one ACL that has exactly these parts. Status 404 if there is none
      x-access: write
      parameters:
        - {name: resource_type, in: query, required: true, description: "Such as Topic", schema: {type: string}}
        - {name: name, in: query, required: true, description: "The resource's name, or * for all", schema: {type: string}}
        - {name: prefixed, in: query, schema: {type: boolean, default: false}}
        - {name: principal, in: query, required: true, description: "Such as User:alice", schema: {type: string}}
        - {name: permission, in: query, required: true, description: Allow or Deny, schema: {type: string}}
        - {name: operation, in: query, required: true, description: "Such as Read", schema: {type: string}}
        - {name: host, in: query, required: true, description: "An address, a range, or * for all", schema: {type: string}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Done"}}}}
        default: {$ref: "#/components/responses/Error"}
  /users:
    get:
      summary: The users that have a SCRAM credential
      x-access: read
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/KafkaUsers"}}}}
        default: {$ref: "#/components/responses/Error"}
  /quotas:
    get:
      summary: The quotas of Kafka's clients
      x-access: read
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/KafkaQuotas"}}}}
        default: {$ref: "#/components/responses/Error"}
  /setting/value:
    get:
      summary: A setting's value without its unit, as `synod` reads it
      x-access: read
      parameters:
        - {name: name, in: query, required: true, description: "Such as retention.ms", schema: {type: string}}
        - {name: value, in: query, required: true, description: "Such as 7 days", schema: {type: string}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/SettingValue"}}}}
        default: {$ref: "#/components/responses/Error"}
  /time:
    get:
      summary: A point in time, as `synod` reads it
      x-access: read
      parameters:
        - {name: text, in: query, required: true, description: "Such as 2h ago. A date is in UTC unless a zone follows", schema: {type: string}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Time"}}}}
        default: {$ref: "#/components/responses/Error"}
  /schemas:
    get:
      summary: The subjects of the schema registry. Status 403 without `admin.console.schemaRegistry`
      x-access: read
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Subjects"}}}}
        default: {$ref: "#/components/responses/Error"}
  /schema:
    get:
      summary: A subject's versions, and the schema of one
      x-access: read
      parameters:
        - {name: subject, in: query, required: true, schema: {type: string}}
        - {name: version, in: query, description: By default the latest, schema: {type: integer, minimum: 1}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/SchemaVersion"}}}}
        default: {$ref: "#/components/responses/Error"}
  /links:
    get:
      summary: The links that copy topics from other clusters
      x-access: read
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Links"}}}}
        default: {$ref: "#/components/responses/Error"}
  /link:
    get:
      summary: A link with its topics, faults and groups, as `synod link describe --json` prints it
      x-access: read
      parameters:
        - $ref: "#/components/parameters/name"
        - {name: topic, in: query, description: "Only this topic, with its partitions and the groups' offsets in it", schema: {type: string}}
        - {name: group, in: query, description: "Only this group, with its offsets", schema: {type: string}}
      responses:
        "200": {description: OK, content: {application/json: {schema: {$ref: "#/components/schemas/Link"}}}}
        default: {$ref: "#/components/responses/Error"}

components:
  securitySchemes:
    digest: {type: http, scheme: basic, description: A user and password of the digest scheme}
  parameters:
    path: {name: path, in: query, required: true, schema: {type: string}}
    name: {name: name, in: query, required: true, schema: {type: string}}
    session: {name: id, in: query, required: true, schema: {$ref: "#/components/schemas/Hex"}}
    after: {name: after, in: query, description: The previous page's `next`, schema: {type: string}}
    version: {name: version, in: query, description: Fail unless the znode has this version, schema: {type: integer}}
    czxid: {name: czxid, in: query, description: Fail if the znode was deleted and created again. Needs READ, schema: {$ref: "#/components/schemas/Hex"}}
    partition: {name: partition, in: query, description: By default all, schema: {type: integer, minimum: 0}}
    isolation: {name: isolation, in: query, description: "`read_committed` skips aborted records and ends at the first open transaction",
                schema: {type: string, enum: [read_committed, read_uncommitted], default: read_committed}}
    consistency: {name: consistency, in: query, description: "`local` answers without a quorum, and may be stale",
                  schema: {type: string, enum: [linearizable, local], default: linearizable}}
  requestBodies:
    Data: {description: "The data, unchanged, whatever the Content-Type", content: {application/octet-stream: {schema: {type: string}}}}
  responses:
    Error: {description: An error, content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}}
  schemas:
    Hex: {type: string, pattern: "^0x[0-9a-f]+$"}
    Error:
      type: object
      required: [error, code]
      properties:
        error: {type: string, description: "What failed, and what to do"}
        code: {type: string, description: "Such as NoNode, BadVersion, NoAuth, NoQuorum, Unauthenticated, Disabled or Overloaded"}
        may_have_been_done: {type: boolean, description: The outcome of the write is unknown}
        deleted: {type: integer, description: Znodes that a delete of a large subtree had deleted before it failed}
    Bytes:
      type: object
      required: [size, truncated]
      properties:
        size: {type: integer}
        text: {type: string, description: "If it is valid UTF-8"}
        base64: {type: string, description: Otherwise}
        truncated: {type: boolean}
    Health:
      type: object
      required: [level, summary, advice]
      properties:
        level: {type: string, enum: [ok, warning, critical]}
        summary: {type: string, description: One sentence}
        advice: {type: string, description: "What to do; empty if nothing"}
    Console:
      type: object
      required: [access, kafka_changes, version, server_id, identities, administrator, accepted]
      properties:
        access: {type: string, enum: [status, read, write]}
        kafka_changes: {type: boolean, description: admin.console.kafkaChanges}
        version: {type: string}
        server_id: {type: integer}
        identities: {type: array, items: {type: string}}
        administrator: {type: boolean}
        accepted: {type: boolean, description: Whether the access policy accepts the caller}

    Overview:
      type: object
      required: [health, quorum, leader_id, term, failures_tolerated, servers, znodes, sessions, watches, connections, tenants_limited, resources_short]
      properties:
        health: {$ref: "#/components/schemas/Health"}
        quorum: {type: boolean}
        leader_id: {type: [integer, "null"]}
        term: {type: integer}
        failures_tolerated: {type: integer, description: How many more voters may fail}
        servers: {type: array, items: {$ref: "#/components/schemas/Server"}}
        znodes: {type: integer}
        sessions: {type: integer}
        watches: {type: integer}
        connections: {type: integer}
        tenants_limited: {type: boolean, description: A limit has delayed or refused a tenant in the last minute. /limits names it}
        resources_short: {type: boolean, description: A shared resource is short. /limits names its largest holder}
    Server:
      type: object
      required: [id, address, voter, role, self, report]
      properties:
        id: {type: integer}
        address: {type: string}
        voter: {type: boolean}
        role: {type: string, description: "leader, follower, candidate, observer and so on; or unreachable"}
        self: {type: boolean}
        report: {oneOf: [{$ref: "#/components/schemas/ServerReport"}, {type: "null"}], description: Null if it did not answer}
    ServerReport:
      type: object
      required: [ready, problem, lag_entries, disk_used_bytes, disk_free_bytes, resident_bytes, connections, version, uptime_ms, console_url]
      properties:
        ready: {type: boolean}
        problem: {type: string, description: Empty if there is none}
        lag_entries: {type: [integer, "null"], description: Behind the leader}
        disk_used_bytes: {type: integer}
        disk_free_bytes: {type: integer}
        resident_bytes: {type: integer}
        connections: {type: integer}
        version: {type: string}
        uptime_ms: {type: integer}
        console_url: {type: [string, "null"]}
    History:
      type: object
      required: [samples, elections, missing_servers]
      properties:
        samples: {type: array, items: {$ref: "#/components/schemas/Sample"}}
        elections: {type: array, items: {$ref: "#/components/schemas/Election"}}
        missing_servers: {type: array, items: {type: integer}}
    Sample:
      type: object
      required: [time_ms, reads, writes, read_p50_ms, read_p99_ms, write_p50_ms, write_p99_ms]
      properties:
        time_ms: {type: integer}
        reads: {type: number, description: Per second}
        writes: {type: number, description: Per second}
        read_p50_ms: {type: [number, "null"]}
        read_p99_ms: {type: [number, "null"]}
        write_p50_ms: {type: [number, "null"]}
        write_p99_ms: {type: [number, "null"]}
    Election:
      type: object
      required: [time_ms, term, leader_id]
      properties:
        time_ms: {type: integer}
        term: {type: integer}
        leader_id: {type: integer}
    Rates:
      type: object
      required: [reads, writes, bytes, watches]
      properties:
        reads: {type: number, description: Per second}
        writes: {type: number, description: Per second}
        bytes: {type: number, description: Per second}
        watches: {type: number, description: Watches set and fired per second}
    Load:
      type: object
      required: [enabled, window_seconds, total, paths, clients, missing_servers]
      properties:
        enabled: {type: boolean}
        window_seconds: {type: number}
        total: {$ref: "#/components/schemas/Rates"}
        paths: {type: array, items: {$ref: "#/components/schemas/PathLoad"}}
        clients: {type: array, items: {$ref: "#/components/schemas/ClientLoad"}}
        missing_servers: {type: array, items: {type: integer}}
    PathLoad:
      type: object
      required: [path, rates]
      properties:
        path: {type: [string, "null"], description: Null if an ACL hides it from the caller}
        rates: {$ref: "#/components/schemas/Rates"}
    ClientLoad:
      type: object
      required: [session, address, identities, server_id, rates]
      properties:
        session: {oneOf: [{$ref: "#/components/schemas/Hex"}, {type: "null"}], description: Null for calls without a session}
        address: {type: string}
        identities: {type: array, items: {type: string}}
        server_id: {type: integer}
        rates: {$ref: "#/components/schemas/Rates"}
    Subtrees:
      type: object
      required: [subtrees, complete]
      properties:
        subtrees: {type: array, items: {$ref: "#/components/schemas/Subtree"}}
        complete: {type: boolean, description: False if the scan reached its limit}
    Subtree:
      type: object
      required: [path, znodes, bytes]
      properties:
        path: {type: string}
        znodes: {type: integer}
        bytes: {type: integer}
    SlowOperations:
      type: object
      required: [operations, missing_servers]
      properties:
        operations: {type: array, items: {$ref: "#/components/schemas/SlowOperation"}}
        missing_servers: {type: array, items: {type: integer}}
    SlowOperation:
      type: object
      required: [time_ms, server_id, operation, path, duration_ms, session]
      properties:
        time_ms: {type: integer}
        server_id: {type: integer}
        operation: {type: string}
        path: {type: [string, "null"]}
        duration_ms: {type: number}
        session: {oneOf: [{$ref: "#/components/schemas/Hex"}, {type: "null"}]}
    Limits:
      type: object
      required: [tenants, shortages, notes, truncated, missing_servers, outdated_servers]
      properties:
        tenants: {type: array, items: {$ref: "#/components/schemas/Tenant"}}
        shortages: {type: array, items: {$ref: "#/components/schemas/Shortage"}}
        notes: {type: array, items: {type: string}, description: Sentences that name the largest holders and who is limited}
        truncated: {type: boolean, description: "The use of some tenants is missing, because there are too many"}
        missing_servers: {type: array, items: {type: integer}}
        outdated_servers: {type: array, items: {type: integer}, description: They run a release that enforces no limits}
    Tenant:
      type: object
      required: [subject, configured, any_password, limits]
      properties:
        subject: {type: string, description: "default, ip:RANGE or scheme:id; of a digest identity only the user"}
        configured: {type: boolean, description: "False for default:ADDRESS, an address that the default has limited"}
        any_password: {type: boolean, description: A digest user that was named without its hash}
        limits: {type: array, items: {$ref: "#/components/schemas/LimitUse"}}
    LimitUse:
      type: object
      required: [resource, limit, scope, used, limited]
      properties:
        resource: {type: string, description: "requests or write-bytes, both per second; watches, ephemerals or connections"}
        limit: {type: [integer, "null"], description: Null if it is unlimited}
        scope: {type: string, enum: [coordinator, ensemble], description: "Whether each coordinator counts for itself, or all together"}
        used: {type: integer, description: "On the server where it is highest; of the default, by the busiest address"}
        limited: {type: boolean, description: It has delayed or refused the tenant in the last minute}
    Shortage:
      type: object
      required: [server_id, resource, used, capacity, largest_holder, held, session]
      properties:
        server_id: {type: integer}
        resource: {type: string, description: "watch_bytes, watch_streams or connections"}
        used: {type: integer}
        capacity: {type: integer}
        largest_holder: {type: string, description: A client address}
        held: {type: integer, description: By the largest holder}
        session: {oneOf: [{$ref: "#/components/schemas/Hex"}, {type: "null"}], description: Of watch_bytes; the largest session of that address}
    Sessions:
      type: object
      required: [sessions, total, next, missing_servers]
      properties:
        sessions: {type: array, items: {$ref: "#/components/schemas/Session"}}
        total: {type: integer}
        next: {type: [string, "null"]}
        missing_servers: {type: array, items: {type: integer}}
    Session:
      type: object
      required: [id, timeout_ms, identities, ephemerals, server_id, address, protocol, watches]
      properties:
        id: {$ref: "#/components/schemas/Hex"}
        timeout_ms: {type: integer}
        identities: {type: array, items: {type: string}}
        ephemerals: {type: integer}
        server_id: {type: [integer, "null"], description: Null while it is not connected}
        address: {type: [string, "null"]}
        protocol: {type: [string, "null"]}
        watches: {type: [integer, "null"]}
    SessionDetail:
      type: object
      required: [session, ephemeral_paths, next]
      properties:
        session: {$ref: "#/components/schemas/Session"}
        ephemeral_paths: {type: array, items: {type: string}}
        next: {type: [string, "null"]}
    Watchers:
      type: object
      required: [watchers, total, missing_servers]
      properties:
        watchers: {type: array, items: {$ref: "#/components/schemas/Watcher"}}
        total: {type: integer}
        missing_servers: {type: array, items: {type: integer}}
    Watcher:
      type: object
      required: [session, address, server_id, kind, path]
      properties:
        session: {oneOf: [{$ref: "#/components/schemas/Hex"}, {type: "null"}], description: Null for a Watch stream}
        address: {type: string}
        server_id: {type: integer}
        kind: {type: string, enum: [data, children, persistent, recursive, stream]}
        path: {type: string, description: The znode or an ancestor}

    Stat:
      type: object
      required: [czxid, mzxid, pzxid, ctime_ms, mtime_ms, version, cversion, aversion, ephemeral_owner, data_length, num_children]
      properties:
        czxid: {$ref: "#/components/schemas/Hex"}
        mzxid: {$ref: "#/components/schemas/Hex"}
        pzxid: {$ref: "#/components/schemas/Hex"}
        ctime_ms: {type: integer}
        mtime_ms: {type: integer}
        version: {type: integer}
        cversion: {type: integer}
        aversion: {type: integer}
        ephemeral_owner: {oneOf: [{$ref: "#/components/schemas/Hex"}, {type: "null"}]}
        data_length: {type: integer}
        num_children: {type: integer}
    AclEntry:
      type: object
      required: [scheme, id, permissions]
      properties:
        scheme: {type: string}
        id: {type: string}
        permissions: {type: string, description: Letters of cdrwa}
    Acl: {type: array, items: {$ref: "#/components/schemas/AclEntry"}}
    Znode:
      type: object
      required: [path, stat, data, acl, mode, age_ms]
      properties:
        path: {type: string}
        stat: {$ref: "#/components/schemas/Stat"}
        data: {oneOf: [{$ref: "#/components/schemas/Bytes"}, {type: "null"}], description: Null if the znode has null data}
        acl: {type: array, items: {$ref: "#/components/schemas/AclEntry"}}
        mode: {type: string, enum: [persistent, ephemeral, container, ttl]}
        ttl_ms: {type: integer}
        age_ms: {type: integer, description: How stale a local read may be}
    Written:
      type: object
      required: [path, stat]
      properties:
        path: {type: string}
        stat: {$ref: "#/components/schemas/Stat"}
    Deleted:
      type: object
      required: [deleted]
      properties:
        deleted: {type: integer}
    Count:
      type: object
      required: [descendants]
      properties:
        descendants: {type: integer}
    Children:
      type: object
      required: [children, total, next, age_ms]
      properties:
        children: {type: array, items: {$ref: "#/components/schemas/Child"}}
        total: {type: integer, description: All children of the znode}
        next: {type: [string, "null"]}
        age_ms: {type: integer}
    Child:
      type: object
      required: [name, stat]
      properties:
        name: {type: string}
        stat: {oneOf: [{$ref: "#/components/schemas/Stat"}, {type: "null"}], description: Null without READ permission}
    Search:
      type: object
      required: [paths, scanned, next]
      properties:
        paths: {type: array, items: {type: string}}
        scanned: {type: integer}
        next: {type: [string, "null"], description: Null when the whole subtree has been scanned}
    Change:
      type: object
      required: [type, path, zxid]
      properties:
        type: {type: string, enum: [created, deleted, changed, children]}
        path: {type: string}
        zxid: {$ref: "#/components/schemas/Hex"}
        time_ms: {type: integer}
    Changes:
      type: object
      required: [changes]
      properties:
        changes: {type: array, items: {$ref: "#/components/schemas/Change"}}
    WatchLine:
      type: object
      required: [changes, cursor]
      properties:
        changes: {type: array, items: {$ref: "#/components/schemas/Change"}, description: Empty in a progress mark}
        cursor: {type: string}
        end: {$ref: "#/components/schemas/Error", description: In the last line}
    Lock:
      type: object
      required: [contenders, total, complete]
      properties:
        contenders: {type: array, items: {$ref: "#/components/schemas/Contender"}, description: The first 100 in queue order}
        total: {type: integer}
        complete: {type: boolean, description: "False, and no contenders, if the znode has more than 10,000 children or 1 MiB of their names"}
    Contender:
      type: object
      required: [name, session, holds, kind, since_ms, data]
      properties:
        name: {type: string}
        session: {oneOf: [{$ref: "#/components/schemas/Hex"}, {type: "null"}], description: Null if it is persistent or may not be read}
        holds: {type: boolean}
        kind: {type: string, enum: [exclusive, read, write]}
        since_ms: {type: [integer, "null"], description: When it joined the queue. Null if it may not be read}
        data: {oneOf: [{$ref: "#/components/schemas/Bytes"}, {type: "null"}], description: Only its size if that exceeds 4096}

    Brokers:
      type: object
      required: [health, brokers, controller_id, partitions, under_replicated, offline, unhealthy_partitions, losses]
      properties:
        health: {$ref: "#/components/schemas/Health"}
        brokers: {type: array, items: {$ref: "#/components/schemas/Broker"}}
        controller_id: {type: [integer, "null"]}
        partitions: {type: integer}
        under_replicated: {type: integer}
        offline: {type: integer}
        unhealthy_partitions: {type: array, items: {$ref: "#/components/schemas/TopicPartition"}, description: "The first 100: offline, then under-replicated"}
        losses: {type: [array, "null"], items: {$ref: "#/components/schemas/Loss"}, description: "Newest first; null if the list cannot be read"}
    Loss:
      type: object
      required: [id, kind, acknowledged, possible, time_ms, broker_id, partitions, reason]
      properties:
        id: {type: string, description: For synod loss acknowledge}
        kind: {type: string}
        acknowledged: {type: boolean}
        possible: {type: boolean, description: No broker can tell whether a missing record was acknowledged}
        time_ms: {type: [integer, "null"]}
        broker_id: {type: [integer, "null"]}
        partitions: {type: string, description: "The partitions and offsets, as text; empty if it is about none"}
        reason: {type: string}
    Broker:
      type: object
      required: [id, online, address, rack, session, leads, replicas, size_bytes, log_dirs]
      properties:
        id: {type: integer}
        online: {type: boolean}
        address: {type: [string, "null"]}
        rack: {type: [string, "null"]}
        session: {type: [string, "null"], description: Its session with this ensemble}
        leads: {type: integer}
        replicas: {type: integer}
        size_bytes: {type: [integer, "null"]}
        log_dirs: {type: array, items: {$ref: "#/components/schemas/LogDir"}, description: Empty if the broker did not tell}
    LogDir:
      type: object
      required: [path, state, replicas, size_bytes, free_bytes, total_bytes, scrub_age_ms, repairs]
      properties:
        path: {type: string}
        state: {type: string, enum: [online, slow, offline]}
        replicas: {type: integer}
        size_bytes: {type: integer}
        free_bytes: {type: [integer, "null"]}
        total_bytes: {type: [integer, "null"]}
        scrub_age_ms: {type: [integer, "null"], description: Since the scrubber's last full pass; null before the first}
        repairs: {type: integer, description: Of damaged records since the broker started}
    Topics:
      type: object
      required: [topics]
      properties:
        topics: {type: array, items: {$ref: "#/components/schemas/TopicSummary"}}
    TopicSummary:
      type: object
      required: [name, partitions, replication_factor, under_replicated, offline, size_bytes, records, records_per_second, bytes_per_second, retention]
      properties:
        name: {type: string}
        partitions: {type: integer}
        replication_factor: {type: integer}
        under_replicated: {type: integer}
        offline: {type: integer}
        size_bytes: {type: [integer, "null"], description: Of one replica of each partition}
        records: {type: [integer, "null"], description: "The retained offsets, so transaction markers and records removed by compaction count"}
        records_per_second: {type: [number, "null"], description: "Over the last minute; null if a leader did not tell"}
        bytes_per_second: {type: [number, "null"]}
        retention:
          type: [object, "null"]
          required: [ms, bytes, compact]
          properties:
            ms: {type: [integer, "null"], description: Null if no record is deleted for its age}
            bytes: {type: [integer, "null"], description: Of each partition; null if there is no limit}
            compact: {type: boolean}
    Topic:
      type: object
      required: [name, partitions, settings]
      properties:
        name: {type: string}
        partitions: {type: array, items: {$ref: "#/components/schemas/Partition"}}
        settings: {type: array, items: {$ref: "#/components/schemas/Setting"}}
    Partition:
      type: object
      required: [id, leader, replicas, in_sync, start_offset, end_offset, size_bytes]
      properties:
        id: {type: integer}
        leader: {type: [integer, "null"]}
        replicas: {type: array, items: {type: integer}}
        in_sync: {type: array, items: {type: integer}}
        start_offset: {type: [integer, "null"]}
        end_offset: {type: [integer, "null"]}
        size_bytes: {type: [integer, "null"]}
    Setting:
      type: object
      required: [name, value, is_default, is_own, description]
      properties:
        name: {type: string}
        value: {type: [string, "null"]}
        is_default: {type: boolean}
        is_own: {type: boolean, description: It is set for this topic or group}
        description: {type: string, description: What the setting means; empty if that is unknown}
        no_effect: {type: string, description: Why brokers ignore this value; absent if it is in force}
    SettingChanges: {type: object, additionalProperties: {type: [string, "null"]}, description: "By name; null restores the default. A time or size may have a unit"}
    SettingValue: {type: object, required: [value], properties: {value: {type: string}}}
    Time: {type: object, required: [time_ms], properties: {time_ms: {type: integer}}}
    Subjects: {type: object, required: [subjects], properties: {subjects: {type: array, items: {type: string}}}}
    SchemaVersion:
      type: object
      required: [version, id, type, schema, versions]
      properties:
        version: {type: integer}
        id: {type: integer, description: The ID by which records name the schema}
        type: {type: string, description: "AVRO, PROTOBUF or JSON"}
        schema: {$ref: "#/components/schemas/Bytes"}
        versions: {type: array, items: {type: integer}}
    Done: {type: object, properties: {}}
    TimedOffsets:
      type: object
      required: [offsets]
      properties:
        offsets:
          type: array
          description: A partition whose leader did not tell is missing
          items:
            type: object
            required: [partition, offset]
            properties:
              partition: {type: integer}
              offset: {type: [integer, "null"], description: Null if all records are older}
    Traffic:
      type: object
      required: [samples, missing_brokers]
      properties:
        missing_brokers:
          type: array
          items: {type: integer}
          description: "Those with replicas whose share is not included: offline, older than release 0.6, or denied by a Kafka ACL"
        samples:
          type: array
          description: "Oldest first, 5 seconds apart. A topic's older samples are averages by the minute"
          items:
            type: object
            required: [time_ms, records, bytes]
            properties:
              time_ms: {type: integer}
              records: {type: number, description: "Offsets per second, so transaction markers count"}
              bytes: {type: number, description: "Per second, in one replica"}
    NewBytes:
      type: [object, "null"]
      description: Exactly one of the two
      properties:
        text: {type: string}
        base64: {type: string}
    NewRecord:
      type: object
      required: [value]
      properties:
        key: {$ref: "#/components/schemas/NewBytes"}
        value: {$ref: "#/components/schemas/NewBytes"}
        headers:
          type: array
          items: {type: object, required: [name], properties: {name: {type: string}, value: {$ref: "#/components/schemas/NewBytes"}}}
    Produced:
      type: object
      required: [partition, offset]
      properties:
        partition: {type: integer}
        offset: {type: integer}
    Records:
      type: object
      required: [records, complete, failure, older, newer, offsets_before, offsets_after, offsets_hidden, scanned_bytes, undecoded]
      properties:
        records: {type: array, items: {$ref: "#/components/schemas/Record"}}
        complete: {type: boolean, description: "False if a partition could not be read, or, without a filter, a limit on time or bytes ended the read"}
        failure: {type: [string, "null"], description: "The first partition that could not be read, and why"}
        older: {type: [string, "null"], description: "The cursor for `before`, with the same `partition`; null at the start of the logs"}
        newer: {type: [string, "null"], description: The cursor for `after`; null at their end}
        offsets_before: {type: integer, description: Between the start of the logs and `older`}
        offsets_after: {type: integer, description: Between `newer` and their end}
        offsets_hidden: {type: integer, description: "With read_committed, those from the start of an open transaction on. They are not read"}
        scanned_bytes: {type: integer, description: As the brokers store them}
        undecoded: {type: integer, description: "Records that name a schema, but were searched as bytes and not as JSON"}
    Record:
      type: object
      required: [partition, offset, time_ms, key, value, headers, header_count]
      properties:
        partition: {type: integer}
        offset: {type: integer}
        time_ms: {type: [integer, "null"]}
        time_text: {type: string, description: "The timestamp's digits, if it is below -1 or too large for a double to hold exactly"}
        key: {oneOf: [{$ref: "#/components/schemas/Bytes"}, {type: "null"}]}
        value: {oneOf: [{$ref: "#/components/schemas/Bytes"}, {type: "null"}]}
        headers: {type: array, items: {$ref: "#/components/schemas/RecordHeader"}, description: The first 100}
        header_count: {type: integer}
        decoded_key: {$ref: "#/components/schemas/Decoded"}
        decoded_value: {$ref: "#/components/schemas/Decoded"}
    Decoded:
      type: object
      description: Of a key or value that names a schema. With neither `json` nor `error`, ask /topic/record for it
      required: [schema_id]
      properties:
        schema_id: {type: string, description: A number or a GUID}
        json: {$ref: "#/components/schemas/Bytes"}
        error: {type: string}
    RecordHeader:
      type: object
      required: [name, value]
      properties:
        name: {type: string}
        name_truncated: {type: boolean, description: "Present if `name` has only the first 1,024 bytes"}
        value: {oneOf: [{$ref: "#/components/schemas/Bytes"}, {type: "null"}]}
    TailLine:
      type: object
      required: [records, skipped]
      properties:
        records: {type: array, items: {$ref: "#/components/schemas/Record"}, description: Empty in a progress mark}
        skipped: {type: integer, description: Records left out to keep up. An upper bound if the topic has transactions}
        end: {$ref: "#/components/schemas/Error", description: In the last line}
    Groups:
      type: object
      required: [groups, complete]
      properties:
        groups: {type: array, items: {$ref: "#/components/schemas/GroupSummary"}}
        complete: {type: boolean, description: "False if a broker did not answer, so that groups or their members may be missing"}
    GroupSummary:
      type: object
      required: [name, state, group_protocol, members, topics, topic_count, lag, lag_details]
      properties:
        name: {type: string}
        state: {type: string}
        group_protocol: {type: string, description: As in Group}
        members: {type: integer}
        topics: {type: array, items: {type: string}, description: The first 100}
        topic_count: {type: integer}
        lag: {type: [integer, "null"], description: As in Group}
        lag_details: {$ref: "#/components/schemas/LagDetails"}
        share: {$ref: "#/components/schemas/ShareTotals"}
    ShareTotals:
      type: object
      description: Only for a share group
      required: [on_loan, given_up, failed_partitions]
      properties:
        on_loan: {type: [integer, "null"], description: Records that members hold; they are part of the lag}
        given_up: {type: [integer, "null"], description: Records that reached the delivery limit since the last reset}
        failed_partitions: {type: integer, description: "Their stored progress cannot be read, so they need a reset; they also count as unknown_partitions"}
    LagDetails:
      type: object
      required: [known, deleted_unread, unknown_partitions, uncommitted_partitions, unassigned_partitions]
      properties:
        known: {type: integer, description: The lag in the partitions whose offsets are known}
        deleted_unread: {type: integer, description: Offsets after the commits that were deleted; they are not part of the lag}
        unknown_partitions: {type: integer, description: Their leaders did not tell their offsets}
        uncommitted_partitions: {type: integer, description: "Assigned, but without a commit; their whole logs count, except in a share group"}
        unassigned_partitions: {type: integer, description: "Of the group's topics, with neither a commit nor a member; they do not count"}
    Group:
      type: object
      required: [name, state, group_protocol, assignor, coordinator_id, lag, lag_details, members, assignments_complete, settings, offsets, history]
      properties:
        name: {type: string}
        state: {type: string}
        group_protocol: {type: string, description: "classic, consumer for KIP-848, or share"}
        assignor: {type: string}
        coordinator_id: {type: [integer, "null"]}
        lag: {type: [integer, "null"], description: "The sum over the partitions with a commit or a member; null if there is none, or one is unknown"}
        lag_details: {$ref: "#/components/schemas/LagDetails"}
        share: {$ref: "#/components/schemas/ShareTotals"}
        members: {type: array, items: {$ref: "#/components/schemas/Member"}}
        assignments_complete: {type: boolean, description: "False if the members have 100,000 partitions or more, of which only that many are listed"}
        settings: {type: array, items: {$ref: "#/components/schemas/Setting"}, description: "Empty for a classic group, or if they cannot be read"}
        offsets: {type: array, items: {$ref: "#/components/schemas/GroupOffset"}}
        history: {type: array, items: {$ref: "#/components/schemas/LagSample"}}
    Member:
      type: object
      required: [id, client_id, host, partitions]
      properties:
        id: {type: string}
        client_id: {type: string}
        host: {type: string}
        partitions: {type: array, items: {$ref: "#/components/schemas/TopicPartition"}}
    TopicPartition:
      type: object
      required: [topic, partition]
      properties:
        topic: {type: string}
        partition: {type: integer}
    GroupOffset:
      type: object
      required: [topic, partition, committed, start_offset, end_offset, lag, deleted_unread, member_id]
      properties:
        topic: {type: string}
        partition: {type: integer}
        committed: {type: [integer, "null"], description: "Of a share group: its start offset, below which all records are finished"}
        start_offset: {type: [integer, "null"]}
        end_offset: {type: [integer, "null"]}
        lag: {type: [integer, "null"], description: "Offsets that can still be read: from the commit, or from start_offset if that is later or there is no commit. Of a share group: the unfinished ones"}
        deleted_unread: {type: [integer, "null"], description: "Offsets between the commit and start_offset. Of a share group: those deleted unfinished since the last reset"}
        member_id: {type: [string, "null"], description: Null in a share group}
        on_loan: {type: [integer, "null"], description: As in ShareTotals}
        given_up: {type: [integer, "null"], description: As in ShareTotals}
    LagSample:
      type: object
      required: [time_ms, lag]
      properties:
        time_ms: {type: integer}
        lag: {type: integer}
    NewOffsets:
      type: array
      minItems: 1
      items:
        type: object
        required: [topic, partition, offset]
        properties:
          topic: {type: string}
          partition: {type: integer}
          offset: {type: integer, minimum: 0}
    Transactions:
      type: object
      required: [transactions, complete]
      properties:
        transactions: {type: array, items: {$ref: "#/components/schemas/Transaction"}}
        complete: {type: boolean, description: "False if a broker did not list its transactions, or has more than 500"}
    Transaction:
      type: object
      required: [id, state, coordinator_id, start_time_ms, timeout_ms, topics, partitions]
      properties:
        id: {type: string}
        state: {type: string}
        coordinator_id: {type: integer}
        start_time_ms: {type: [integer, "null"]}
        timeout_ms: {type: integer}
        topics: {type: array, items: {type: string}}
        partitions: {type: integer}
    Elected:
      type: object
      required: [elected]
      properties:
        elected: {type: integer, description: The partitions that have a new leader}
    BrokerSettings:
      type: object
      required: [settings]
      properties:
        settings: {type: array, items: {$ref: "#/components/schemas/BrokerSetting"}}
    BrokerSetting:
      type: object
      required: [name, value, source, read_only, description]
      properties:
        name: {type: string}
        value: {type: [string, "null"], description: Null if it is a secret}
        source: {type: string, enum: [this broker, all brokers, file, default]}
        read_only: {type: boolean, description: A change needs a restart}
        description: {type: string, description: What the setting means; empty if that is unknown}
        no_effect: {type: string, description: Why brokers ignore this value; absent if it is in force}
    KafkaAcls:
      type: object
      required: [enabled, acls, complete]
      properties:
        enabled: {type: boolean, description: False if the brokers have no authorizer}
        acls: {type: array, items: {$ref: "#/components/schemas/KafkaAcl"}}
        complete: {type: boolean, description: "False if there are more than 10,000"}
    Links:
      type: object
      required: [links]
      properties:
        links: {type: array, items: {$ref: "#/components/schemas/LinkSummary"}}
    LinkSummary:
      type: object
      required: [link, state, source_cluster, topic_pattern, group_pattern, excluded_topics, excluded_groups, acls, throttle, ended, following,
                 excluded, promoted, partitions, expected_partitions, watched_partitions, fault_count, lag_records, lag_seconds, lag_complete]
      properties:
        link: {type: string}
        state: {type: string, enum: [copying, paused, promoted]}
        source_cluster: {type: string}
        topic_pattern: {type: string}
        group_pattern: {type: string}
        excluded_topics: {type: array, items: {type: string}}
        excluded_groups: {type: array, items: {type: string}}
        acls: {type: boolean}
        throttle: {type: integer, description: "Bytes a second for each broker; 0: no limit"}
        ended: {type: boolean, description: It adds no topics and copies no ACLs}
        following: {type: integer, description: Read-only topics}
        excluded: {type: integer, description: Those of them that get nothing}
        promoted: {type: integer}
        partitions: {type: integer, description: Those whose leaders have reported}
        expected_partitions: {type: integer}
        watched_partitions: {type: integer, description: Promoted partitions for which the source answers}
        fault_count: {type: integer}
        lag_records: {type: integer}
        lag_seconds: {type: integer, description: Since the copy last had all that the source had}
        lag_complete: {type: boolean, description: "False: both are lower bounds"}
    Link:
      type: object
      description: It begins with the members of LinkSummary
      required: [link, state, source_cluster, topic_pattern, group_pattern, excluded_topics, excluded_groups, acls, throttle, ended, following,
                 excluded, promoted, partitions, expected_partitions, watched_partitions, fault_count, lag_records, lag_seconds, lag_complete, topics,
                 faults, unlisted_faults, group_offsets, groups]
      properties:
        link: {type: string}
        state: {type: string, enum: [copying, paused, promoted]}
        source_cluster: {type: string}
        topic_pattern: {type: string}
        group_pattern: {type: string}
        excluded_topics: {type: array, items: {type: string}}
        excluded_groups: {type: array, items: {type: string}}
        acls: {type: boolean}
        throttle: {type: integer}
        ended: {type: boolean}
        following: {type: integer}
        excluded: {type: integer}
        promoted: {type: integer}
        partitions: {type: integer}
        expected_partitions: {type: integer}
        watched_partitions: {type: integer}
        fault_count: {type: integer}
        lag_records: {type: integer}
        lag_seconds: {type: integer}
        lag_complete: {type: boolean}
        topics: {type: array, items: {$ref: "#/components/schemas/LinkedTopic"}}
        faults:
          type: array
          items:
            type: object
            required: [reason, topic, partition, detail]
            properties:
              reason: {type: string}
              topic: {type: string, description: "Empty: the whole link"}
              partition: {type: [integer, "null"]}
              detail: {type: string}
        unlisted_faults: {type: integer}
        group_offsets:
          type: object
          required: [read_ms, listed, differing, unlisted]
          properties:
            read_ms: {type: [integer, "null"], description: "When all groups were last read at the source; null: unknown"}
            listed: {type: integer}
            differing: {type: integer, description: Of the listed groups}
            unlisted: {type: integer}
        groups: {type: array, items: {$ref: "#/components/schemas/LinkedGroup"}}
    LinkedTopic:
      type: object
      required: [topic, state, source_fenced, fault, deleted, lag_records, lag_seconds, lag_complete]
      properties:
        topic: {type: string}
        state: {type: string, enum: [following, paused, excluded, promoted]}
        source_fenced: {type: boolean}
        fault: {type: [string, "null"], description: The reason of its first listed fault}
        deleted: {type: boolean, description: "Here, after its promotion"}
        partitions: {type: array, items: {$ref: "#/components/schemas/LinkedPartition"}}
        lag_records: {type: [integer, "null"], description: "Null: unknown"}
        lag_seconds: {type: [integer, "null"]}
        lag_complete: {type: boolean, description: "False: both are lower bounds"}
    LinkedPartition:
      type: object
      required: [partition, state, fault, promoted_at, lag_records, lag_seconds, lag_complete]
      properties:
        partition: {type: integer}
        state: {type: string, enum: [following, paused, excluded, promoted, unconfirmed, stale]}
        fault: {type: [string, "null"]}
        promoted_at: {type: [integer, "null"], description: Its end offset at the promotion}
        lag_records: {type: [integer, "null"], description: "Null: unknown"}
        lag_seconds: {type: [integer, "null"]}
        lag_complete: {type: boolean, description: "False: both are lower bounds"}
    LinkedGroup:
      type: object
      required: [group, refused, partitions, differing]
      properties:
        group: {type: string}
        refused: {type: boolean, description: "The source did not give its offsets, so these are older or missing"}
        partitions: {type: integer}
        differing: {type: integer}
        offsets: {type: array, items: {$ref: "#/components/schemas/LinkedOffset"}}
    LinkedOffset:
      type: object
      required: [topic, partition, source, here, state]
      properties:
        topic: {type: string}
        partition: {type: integer}
        source: {type: [integer, "null"]}
        here: {type: [integer, "null"]}
        state: {type: string, description: "`same`, or why the two differ"}
    KafkaAcl:
      type: object
      required: [resource_type, name, prefixed, principal, permission, operation, host]
      properties:
        resource_type: {type: string}
        name: {type: string}
        prefixed: {type: boolean}
        principal: {type: string}
        permission: {type: string}
        operation: {type: string}
        host: {type: string}
    KafkaUsers:
      type: object
      required: [users, complete]
      properties:
        complete: {type: boolean, description: "False if there are more than 10,000"}
        users:
          type: array
          items:
            type: object
            required: [name, credentials]
            properties:
              name: {type: string}
              credentials:
                type: array
                items: {type: object, required: [mechanism, iterations], properties: {mechanism: {type: string}, iterations: {type: integer}}}
    KafkaQuotas:
      type: object
      required: [quotas, complete]
      properties:
        complete: {type: boolean, description: "False if there are more than 10,000"}
        quotas:
          type: array
          items:
            type: object
            required: [entity, limits]
            properties:
              entity: {type: object, additionalProperties: {type: [string, "null"]}, description: "By user, client-id or ip; null stands for the default"}
              limits: {type: object, additionalProperties: {type: number}, description: "By Kafka's name, such as producer_byte_rate"}
