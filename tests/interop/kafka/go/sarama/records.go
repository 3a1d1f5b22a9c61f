package main

import (
	"context"
	"errors"
	"sync"

	"github.com/IBM/sarama"

	"synod/interop/driver"
)

func encoder(text *string) sarama.Encoder {
	if text == nil {
		return nil
	}
	return sarama.StringEncoder(*text)
}

func recordOf(message *sarama.ConsumerMessage) driver.Record {
	headers := map[string]string{}
	for _, header := range message.Headers {
		headers[string(header.Key)] = string(header.Value)
	}
	return driver.Record{Partition: message.Partition, Offset: message.Offset, Key: driver.Text(message.Key),
		Value: driver.Text(message.Value), Headers: headers}
}

func producerConfig(idempotent bool) *sarama.Config {
	config := newConfig()
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Idempotent = idempotent
	if idempotent {
		config.Net.MaxOpenRequests = 1
	}
	return config
}

func produce(c driver.Command) (any, error) {
	config := producerConfig(c.Idempotent)
	config.Producer.RequiredAcks = map[string]sarama.RequiredAcks{"0": sarama.NoResponse, "1": sarama.WaitForLocal, "all": sarama.WaitForAll}[c.Acks]
	if err := config.Producer.Compression.UnmarshalText([]byte(c.Codec)); err != nil {
		return nil, err
	}
	producer, err := sarama.NewSyncProducer(brokers, config)
	if err != nil {
		return nil, err
	}
	defer producer.Close()
	var messages []*sarama.ProducerMessage
	for _, record := range c.Records {
		message := &sarama.ProducerMessage{Topic: c.Topic, Partition: c.Partition, Key: encoder(record.Key), Value: encoder(record.Value)}
		for name, value := range record.Headers {
			message.Headers = append(message.Headers, sarama.RecordHeader{Key: []byte(name), Value: []byte(value)})
		}
		messages = append(messages, message)
	}
	var failures sarama.ProducerErrors
	if err = producer.SendMessages(messages); errors.As(err, &failures) {
		err = failures[0].Err
	}
	return messages[0].Offset, err
}

func consume(c driver.Command) (any, error) {
	consumer, err := sarama.NewConsumer(brokers, newConfig())
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(context.Background(), driver.Timeout)
	defer cancel()
	messages := make(chan *sarama.ConsumerMessage, c.Count)
	for partition := int32(0); partition < c.Partitions; partition++ {
		reader, err := consumer.ConsumePartition(c.Topic, partition, sarama.OffsetOldest)
		if err != nil {
			return nil, err
		}
		defer reader.AsyncClose()
		go func() {
			for message := range reader.Messages() {
				messages <- message
			}
		}()
	}
	records := []driver.Record{}
	for len(records) < c.Count && ctx.Err() == nil {
		select {
		case message := <-messages:
			records = append(records, recordOf(message))
		case <-ctx.Done():
		}
	}
	return records, nil
}

// groupReader takes `count` records from its partitions together, commits those, and stops.
type groupReader struct {
	count   int
	stop    context.CancelFunc
	mutex   sync.Mutex
	records []driver.Record
}

func (r *groupReader) Setup(sarama.ConsumerGroupSession) error { return nil }

func (r *groupReader) Cleanup(session sarama.ConsumerGroupSession) error {
	session.Commit()
	return nil
}

func (r *groupReader) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		r.mutex.Lock()
		if len(r.records) < r.count {
			r.records = append(r.records, recordOf(message))
			session.MarkMessage(message, "")
		}
		if len(r.records) == r.count {
			r.stop()
		}
		r.mutex.Unlock()
	}
	return nil
}

func readAsGroup(c driver.Command) (any, error) {
	config := newConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	group, err := sarama.NewConsumerGroup(brokers, c.Group, config)
	if err != nil {
		return nil, err
	}
	defer group.Close()
	ctx, cancel := context.WithTimeout(context.Background(), driver.Timeout)
	defer cancel()
	reader := &groupReader{count: c.Count, stop: cancel, records: []driver.Record{}}
	err = group.Consume(ctx, []string{c.Topic}, reader)
	return reader.records, err
}

func beginTransaction(c driver.Command) (any, error) {
	config := producerConfig(true)
	config.Producer.Transaction.ID = c.ID
	producer, err := sarama.NewSyncProducer(brokers, config)
	if err != nil {
		return nil, err
	}
	defer producer.Close()
	return nil, producer.BeginTxn()
}
