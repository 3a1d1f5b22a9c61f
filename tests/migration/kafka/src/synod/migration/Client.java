package synod.migration;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;

/** Kafka's Java clients for kafka_clients.py: one JSON request on each line of the input, and one answer on each line of the output. */
public final class Client {
  private final Map<String, Admin> admins = new HashMap<>();
  private Load load;

  public static void main(String[] arguments) throws Exception {
    ObjectMapper json = new ObjectMapper();
    Client client = new Client();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      Map<String, Object> answer;
      try {
        answer = Collections.singletonMap("result", client.serve(json.readTree(line)));
      } catch (Exception e) {
        answer = Map.of("error", e.toString());
      }
      System.out.write(json.writeValueAsBytes(answer));
      System.out.println();
    }
    System.exit(0);
  }

  private Object serve(JsonNode request) throws Exception {
    String brokers = request.get("brokers").asText();
    String topic = request.path("topic").asText();
    String group = request.path("group").asText();
    Admin admin = admins.computeIfAbsent(brokers, key -> Admin.create(Map.of("bootstrap.servers", key)));
    ConfigResource resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
    Map<String, String> settings = new HashMap<>();
    request.path("settings").fields().forEachRemaining(entry -> settings.put(entry.getKey(), entry.getValue().asText(null)));
    int partitions = request.path("partitions").asInt(1);
    return switch (request.get("operation").asText()) {
      case "create" -> admin.createTopics(List.of(new NewTopic(topic, partitions, (short) request.path("replicas").asInt(1)).configs(settings)))
          .all().get();
      case "grow" -> admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(partitions))).all().get();
      case "delete" -> admin.deleteTopics(List.of(topic)).all().get();
      case "topics" -> admin.listTopics().names().get();
      case "partitions" -> admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions().stream()
          .map(each -> Map.of("leader", each.leader() == null ? -1 : each.leader().id(),
                              "in_sync", each.isr().stream().map(Node::id).sorted().toList())).toList();
      case "settings" -> {
        admin.describeConfigs(List.of(resource)).all().get().get(resource).entries().stream()
            .filter(entry -> entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG)
            .forEach(entry -> settings.put(entry.name(), entry.value()));
        yield settings;
      }
      case "alter" -> admin.incrementalAlterConfigs(Map.of(resource, settings.entrySet().stream()
          .map(entry -> new AlterConfigOp(new ConfigEntry(entry.getKey(), entry.getValue()),
                                          entry.getValue() == null ? AlterConfigOp.OpType.DELETE : AlterConfigOp.OpType.SET)).toList()))
          .all().get();
      case "add_acl" -> admin.createAcls(List.of(parseAcl(request.get("acl").asText()))).all().get();
      case "acls" -> admin.describeAcls(AclBindingFilter.ANY).values().get().stream().map(Client::formatAcl).sorted().toList();
      case "offsets" -> {
        List<Object> offsets = new ArrayList<>();
        admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get()
            .forEach((partition, offset) -> offsets.add(List.of(partition.topic(), partition.partition(), offset.offset())));
        yield offsets;
      }
      case "delete_group" -> admin.deleteConsumerGroups(List.of(group)).all().get();
      case "produce" -> Records.produce(brokers, topic, request.get("records"), request.path("transaction").asText());
      case "consume" -> Records.consume(brokers, topic, group, request.path("limit").asInt(Integer.MAX_VALUE));
      case "start_load" -> {
        load = new Load(brokers, topic, group);
        yield null;
      }
      case "load" -> load.progress();
      case "stop_load" -> load.stop();
      default -> throw new IllegalArgumentException(request.toString());
    };
  }

  private static AclBinding parseAcl(String text) {
    String[] words = text.split(" ");
    return new AclBinding(new ResourcePattern(ResourceType.valueOf(words[3]), words[5], PatternType.valueOf(words[4])),
                          new AccessControlEntry(words[1], "*", AclOperation.valueOf(words[2]), AclPermissionType.valueOf(words[0])));
  }

  private static String formatAcl(AclBinding acl) {
    return String.join(" ", acl.entry().permissionType().name(), acl.entry().principal(), acl.entry().operation().name(),
                       acl.pattern().resourceType().name(), acl.pattern().patternType().name(), acl.pattern().name());
  }
}
