package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"synod/interop/driver"
)

var codecs = map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}

var acks = map[string]kgo.Acks{"0": kgo.NoAck(), "1": kgo.LeaderAck(), "all": kgo.AllISRAcks()}

// withClient runs `use` on a client of its own, within the timeout of a command.
func withClient(use func(context.Context, *kgo.Client) (any, error), options ...kgo.Opt) (any, error) {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(brokers...))...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), driver.Timeout)
	defer cancel()
	return use(ctx, client)
}

func produce(c driver.Command) (any, error) {
	options := []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(codecs[c.Codec]),
		kgo.RequiredAcks(acks[c.Acks])}
	if !c.Idempotent {
		options = append(options, kgo.DisableIdempotentWrite())
	}
	var records []*kgo.Record
	for _, given := range c.Records {
		record := &kgo.Record{Topic: c.Topic, Partition: c.Partition, Key: driver.Bytes(given.Key), Value: driver.Bytes(given.Value)}
		for name, value := range given.Headers {
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
		}
		records = append(records, record)
	}
	return withClient(func(ctx context.Context, client *kgo.Client) (any, error) {
		err := client.ProduceSync(ctx, records...).FirstErr()
		return records[0].Offset, err
	}, options...)
}

func poll(ctx context.Context, client *kgo.Client, count int) ([]*kgo.Record, []driver.Record, error) {
	var polled []*kgo.Record
	for len(polled) < count {
		fetches := client.PollRecords(ctx, count-len(polled))
		if err := fetches.Err(); err != nil {
			return nil, nil, err
		}
		polled = append(polled, fetches.Records()...)
	}
	records := []driver.Record{}
	for _, record := range polled {
		headers := map[string]string{}
		for _, header := range record.Headers {
			headers[header.Key] = string(header.Value)
		}
		records = append(records, driver.Record{Partition: record.Partition, Offset: record.Offset, Key: driver.Text(record.Key),
			Value: driver.Text(record.Value), Headers: headers})
	}
	return polled, records, nil
}

func consume(c driver.Command) (any, error) {
	return withClient(func(ctx context.Context, client *kgo.Client) (any, error) {
		_, records, err := poll(ctx, client, c.Count)
		return records, err
	}, kgo.ConsumeTopics(c.Topic))
}

func readAsGroup(c driver.Command) (any, error) {
	return withClient(func(ctx context.Context, client *kgo.Client) (any, error) {
		polled, records, err := poll(ctx, client, c.Count)
		if err != nil {
			return nil, err
		}
		return records, client.CommitRecords(ctx, polled...)
	}, kgo.ConsumeTopics(c.Topic), kgo.ConsumerGroup(c.Group), kgo.DisableAutoCommit())
}

func beginTransaction(c driver.Command) (any, error) {
	return withClient(func(_ context.Context, client *kgo.Client) (any, error) {
		return nil, client.BeginTransaction()
	}, kgo.TransactionalID(c.ID))
}
