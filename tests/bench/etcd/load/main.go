// Load on etcd through its own client, for scripts/bench.sh etcd. It has the arguments and the output of ../../grpc_load.cc,
// which describes them.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	warmUp      = time.Second
	fillBatch   = 100
	fillClients = 8
	// A write that a follower forwarded to a dead leader would wait for seven seconds. A short limit favours etcd.
	failoverAttempt = 100 * time.Millisecond
)

var value = strings.Repeat("x", 100)

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func connect(servers []string, count int) []*clientv3.Client {
	clients := make([]*clientv3.Client, count)
	for i := range clients {
		clients[i] = must(clientv3.New(clientv3.Config{Endpoints: []string{servers[i%len(servers)]}, Logger: zap.NewNop()}))
		must(clients[i].Put(context.Background(), key(i), value))
	}
	return clients
}

func key(client int) string { return fmt.Sprintf("/key-%d", client) }

func report(latencies []time.Duration, seconds float64) {
	if len(latencies) == 0 {
		log.Fatal("no operation was answered")
	}
	slices.Sort(latencies)
	at := func(fraction float64) float64 {
		return float64(latencies[int(fraction*float64(len(latencies)-1))].Nanoseconds()) / 1e3
	}
	fmt.Println(string(must(json.Marshal(map[string]float64{"operations": float64(len(latencies)), "seconds": seconds,
		"p50_us": at(0.5), "p99_us": at(0.99), "max_us": at(1)}))))
}

// Repeats the operation in each of `count` goroutines.
func repeat(count int, duration time.Duration, operation func(client int)) {
	begin := time.Now().Add(warmUp)
	end := begin.Add(duration)
	latencies := make([][]time.Duration, count)
	var running sync.WaitGroup
	for i := range count {
		running.Go(func() {
			for sent := time.Now(); sent.Before(end); sent = time.Now() {
				operation(i)
				if now := time.Now(); now.After(begin) && now.Before(end) {
					latencies[i] = append(latencies[i], now.Sub(sent))
				}
			}
		})
	}
	time.Sleep(time.Until(begin))
	fmt.Println("started")
	running.Wait()
	report(slices.Concat(latencies...), duration.Seconds())
}

func watch(servers []string, count int, duration time.Duration) {
	clients := connect(servers, count)
	var notified sync.WaitGroup
	for _, client := range clients {
		events := client.Watch(context.Background(), key(0), clientv3.WithCreatedNotify())
		if created := <-events; !created.Created {
			log.Fatal("no watch was created: ", created.Err())
		}
		go func() {
			for response := range events {
				notified.Add(-len(response.Events))
			}
			log.Fatal("a watch ended")
		}()
	}
	repeat(1, duration, func(int) {
		notified.Add(count)
		must(clients[0].Put(context.Background(), key(0), value))
		notified.Wait()
	})
}

func fill(servers []string, count int) {
	clients := connect(servers, fillClients)
	fmt.Println("started")
	begin := time.Now()
	latencies := make([]time.Duration, count/fillBatch)
	var running sync.WaitGroup
	for i, client := range clients {
		running.Go(func() {
			for batch := i; batch < len(latencies); batch += fillClients {
				puts := []clientv3.Op{clientv3.OpPut(fmt.Sprintf("/%08d", batch), value)}
				for n := 1; n < fillBatch; n++ {
					puts = append(puts, clientv3.OpPut(fmt.Sprintf("/%08d/%06d", batch, n), value))
				}
				sent := time.Now()
				must(client.Txn(context.Background()).Then(puts...).Commit())
				latencies[batch] = time.Since(sent)
			}
		})
	}
	running.Wait()
	report(latencies, time.Since(begin).Seconds())
}

func request(mode string, client *clientv3.Client, key string) {
	switch mode {
	case "write":
		must(client.Put(context.Background(), key, value))
	case "failover":
		for done := false; !done; {
			attempt, cancel := context.WithTimeout(context.Background(), failoverAttempt)
			_, err := client.Put(attempt, key, value)
			cancel()
			done = err == nil
		}
	case "local", "linearizable":
		var options []clientv3.OpOption
		if mode == "local" {
			options = append(options, clientv3.WithSerializable())
		}
		if len(must(client.Get(context.Background(), key, options...)).Kvs) != 1 {
			log.Fatalf("%s was not found", key)
		}
	default:
		log.Fatalf("no such mode: %s", mode)
	}
}

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: load MODE SERVERS COUNT SECONDS")
	}
	mode, servers, count := os.Args[1], strings.Split(os.Args[2], ","), must(strconv.Atoi(os.Args[3]))
	duration := must(time.ParseDuration(os.Args[4] + "s"))
	switch mode {
	case "watch":
		watch(servers, count, duration)
	case "fill":
		fill(servers, count)
	default:
		clients := connect(servers, count)
		repeat(count, duration, func(i int) { request(mode, clients[i], key(i)) })
	}
}
