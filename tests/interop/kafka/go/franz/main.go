// franz-go as a driver.
//
//	franz BROKERS
package main

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"synod/interop/driver"
)

var brokers []string

func errorCode(err error) int {
	var kafkaError *kerr.Error
	if errors.As(err, &kafkaError) {
		return int(kafkaError.Code)
	}
	return -1
}

// admin gives each command a new client, because a client caches metadata for seconds.
func admin(use func(context.Context, *kadm.Client, driver.Command) (any, error)) func(driver.Command) (any, error) {
	return func(c driver.Command) (any, error) {
		return withClient(func(ctx context.Context, client *kgo.Client) (any, error) { return use(ctx, kadm.NewClient(client), c) })
	}
}

func createTopic(ctx context.Context, client *kadm.Client, c driver.Command) (any, error) {
	_, err := client.CreateTopic(ctx, c.Partitions, c.Replicas, c.Config, c.Topic)
	return nil, err
}

func deleteTopic(ctx context.Context, client *kadm.Client, c driver.Command) (any, error) {
	_, err := client.DeleteTopic(ctx, c.Topic)
	return nil, err
}

func addPartitions(ctx context.Context, client *kadm.Client, c driver.Command) (any, error) {
	responses, err := client.UpdatePartitions(ctx, int(c.Partitions), c.Topic)
	return nil, cmp.Or(err, responses.Error())
}

func countPartitions(ctx context.Context, client *kadm.Client, c driver.Command) (any, error) {
	topics, err := client.ListTopics(ctx, c.Topic)
	return len(topics[c.Topic].Partitions), err
}

func alterConfig(ctx context.Context, client *kadm.Client, c driver.Command) (any, error) {
	var changes []kadm.AlterConfig
	for name, value := range c.Config {
		changes = append(changes, kadm.AlterConfig{Name: name, Value: value})
	}
	responses, err := client.AlterTopicConfigs(ctx, changes, c.Topic)
	if err != nil {
		return nil, err
	}
	return nil, responses[0].Err
}

func describeConfig(ctx context.Context, client *kadm.Client, c driver.Command) (any, error) {
	resources, err := client.DescribeTopicConfigs(ctx, c.Topic)
	if err != nil {
		return nil, err
	}
	config := map[string]string{}
	for _, entry := range resources[0].Configs {
		config[entry.Key] = entry.MaybeValue()
	}
	return config, resources[0].Err
}

func offsets(ctx context.Context, client *kadm.Client, c driver.Command) (any, error) {
	starts, startError := client.ListStartOffsets(ctx, c.Topic)
	ends, endError := client.ListEndOffsets(ctx, c.Topic)
	var found [][2]int64
	for partition := range c.Partitions {
		found = append(found, [2]int64{starts[c.Topic][partition].Offset, ends[c.Topic][partition].Offset})
	}
	return found, cmp.Or(startError, endError, starts.Error(), ends.Error())
}

func deleteRecords(ctx context.Context, client *kadm.Client, c driver.Command) (any, error) {
	var before kadm.Offsets
	before.AddOffset(c.Topic, c.Partition, c.Offset, -1)
	responses, err := client.DeleteRecords(ctx, before)
	return nil, cmp.Or(err, responses.Error())
}

func listGroups(ctx context.Context, client *kadm.Client, _ driver.Command) (any, error) {
	groups, err := client.ListGroups(ctx)
	return append([]string{}, groups.Groups()...), err
}

func describeGroup(ctx context.Context, client *kadm.Client, c driver.Command) (any, error) {
	groups, err := client.DescribeGroups(ctx, c.Group)
	return map[string]any{"state": groups[c.Group].State, "members": len(groups[c.Group].Members)}, cmp.Or(err, groups.Error())
}

func groupOffsets(ctx context.Context, client *kadm.Client, c driver.Command) (any, error) {
	committed, err := client.FetchOffsets(ctx, c.Group)
	var found []int64
	for partition := range c.Partitions {
		offset, known := committed.Lookup(c.Topic, partition)
		if !known {
			offset.At = -1
		}
		found = append(found, offset.At)
	}
	return found, cmp.Or(err, committed.Error())
}

func deleteGroup(ctx context.Context, client *kadm.Client, c driver.Command) (any, error) {
	response, err := client.DeleteGroup(ctx, c.Group)
	return nil, cmp.Or(err, response.Err)
}

func main() {
	brokers = strings.Split(os.Args[1], ",")
	driver.Serve(driver.Handlers{
		"produce": produce, "consume": consume, "read_as_group": readAsGroup, "begin_transaction": beginTransaction,
		"create_topic": admin(createTopic), "delete_topic": admin(deleteTopic), "add_partitions": admin(addPartitions),
		"count_partitions": admin(countPartitions), "alter_config": admin(alterConfig), "describe_config": admin(describeConfig),
		"offsets": admin(offsets), "delete_records": admin(deleteRecords), "list_groups": admin(listGroups),
		"describe_group": admin(describeGroup), "group_offsets": admin(groupOffsets), "delete_group": admin(deleteGroup),
	}, errorCode)
}
