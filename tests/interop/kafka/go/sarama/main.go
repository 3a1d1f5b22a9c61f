// sarama as a driver.
//
//	sarama BROKERS
package main

import (
	"errors"
	"log"
	"os"
	"strings"

	"github.com/IBM/sarama"

	"synod/interop/driver"
)

var brokers []string

// The newest protocol that this release of sarama knows. Its default is too old for zstd.
func newConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	return config
}

func errorCode(err error) int {
	var topicError *sarama.TopicError
	var code sarama.KError
	if errors.As(err, &topicError) {
		return int(topicError.Err)
	} else if errors.As(err, &code) {
		return int(code)
	}
	return -1
}

func offsets(client sarama.Client, c driver.Command) (any, error) {
	if err := client.RefreshMetadata(c.Topic); err != nil {
		return nil, err
	}
	found := make([][2]int64, c.Partitions)
	for partition := range found {
		for i, which := range []int64{sarama.OffsetOldest, sarama.OffsetNewest} {
			offset, err := client.GetOffset(c.Topic, int32(partition), which)
			if err != nil {
				return nil, err
			}
			found[partition][i] = offset
		}
	}
	return found, nil
}

func topicHandlers(client sarama.Client, admin sarama.ClusterAdmin, handlers driver.Handlers) {
	handlers["create_topic"] = func(c driver.Command) (any, error) {
		detail := sarama.TopicDetail{NumPartitions: c.Partitions, ReplicationFactor: c.Replicas, ConfigEntries: c.Config}
		return nil, admin.CreateTopic(c.Topic, &detail, false)
	}
	handlers["delete_topic"] = func(c driver.Command) (any, error) { return nil, admin.DeleteTopic(c.Topic) }
	handlers["add_partitions"] = func(c driver.Command) (any, error) {
		return nil, admin.CreatePartitions(c.Topic, c.Partitions, nil, false)
	}
	handlers["count_partitions"] = func(c driver.Command) (any, error) {
		topics, err := admin.DescribeTopics([]string{c.Topic})
		if err != nil {
			return nil, err
		}
		return len(topics[0].Partitions), nil
	}
	handlers["alter_config"] = func(c driver.Command) (any, error) {
		return nil, admin.AlterConfig(sarama.TopicResource, c.Topic, c.Config, false)
	}
	handlers["describe_config"] = func(c driver.Command) (any, error) {
		entries, err := admin.DescribeConfig(sarama.ConfigResource{Type: sarama.TopicResource, Name: c.Topic})
		config := map[string]string{}
		for _, entry := range entries {
			config[entry.Name] = entry.Value
		}
		return config, err
	}
	handlers["offsets"] = func(c driver.Command) (any, error) { return offsets(client, c) }
	handlers["delete_records"] = func(c driver.Command) (any, error) {
		return nil, admin.DeleteRecords(c.Topic, map[int32]int64{c.Partition: c.Offset})
	}
}

func groupHandlers(admin sarama.ClusterAdmin, handlers driver.Handlers) {
	handlers["list_groups"] = func(driver.Command) (any, error) {
		groups, err := admin.ListConsumerGroups()
		names := []string{}
		for name := range groups {
			names = append(names, name)
		}
		return names, err
	}
	handlers["describe_group"] = func(c driver.Command) (any, error) {
		groups, err := admin.DescribeConsumerGroups([]string{c.Group})
		if err != nil {
			return nil, err
		}
		return map[string]any{"state": groups[0].State, "members": len(groups[0].Members)}, nil
	}
	handlers["group_offsets"] = func(c driver.Command) (any, error) {
		response, err := admin.ListConsumerGroupOffsets(c.Group, nil)
		if err != nil {
			return nil, err
		}
		found := make([]int64, c.Partitions)
		for partition := range found {
			found[partition] = -1
			if block := response.GetBlock(c.Topic, int32(partition)); block != nil {
				found[partition] = block.Offset
			}
		}
		return found, nil
	}
	handlers["delete_group"] = func(c driver.Command) (any, error) { return nil, admin.DeleteConsumerGroup(c.Group) }
}

func main() {
	brokers = strings.Split(os.Args[1], ",")
	client, err := sarama.NewClient(brokers, newConfig())
	if err != nil {
		log.Fatal(err)
	}
	admin, err := sarama.NewClusterAdminFromClient(client)
	if err != nil {
		log.Fatal(err)
	}
	handlers := driver.Handlers{"produce": produce, "consume": consume, "read_as_group": readAsGroup, "begin_transaction": beginTransaction}
	topicHandlers(client, admin, handlers)
	groupHandlers(admin, handlers)
	driver.Serve(handlers, errorCode)
}
