// Increments /counter with a conditional write, and then prints every change of it, through any failure of a server.
// docs/reference/clients.md says how to build it. Usage: example HOST:PORT,HOST:PORT,...
package main

import (
	"context"
	"fmt"
	"log"
	"math"
	"os"
	"strconv"
	"strings"
	"time"

	pb "example/synod/v1"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
)

const path = "/counter"
const progress = time.Second

func call(server pb.CoordinationClient, request *pb.Request) (*pb.Reply, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	response, err := server.Call(ctx, &pb.CallRequest{Request: request})
	return response.GetReply(), err
}

// increment returns the zxid of its write. After an error other than BAD_VERSION, the write may have been applied.
func increment(server pb.CoordinationClient) (int64, error) {
	create := &pb.Create{Path: path, Data: &pb.NodeData{Value: []byte("0")}, OnExisting: pb.OnExisting_KEEP}
	if _, err := call(server, &pb.Request{Operation: &pb.Request_Create{Create: create}}); err != nil {
		return 0, err
	}
	for {
		read, err := call(server, &pb.Request{Operation: &pb.Request_GetData{GetData: &pb.GetData{Path: path}}})
		if err != nil {
			return 0, err
		}
		count, err := strconv.Atoi(string(read.GetData().GetValue()))
		if err != nil {
			return 0, err
		}
		// Always set Version: an omitted one means 0, and -1 matches any.
		set := &pb.SetData{Path: path, Data: &pb.NodeData{Value: []byte(strconv.Itoa(count + 1))}, Version: read.Stat.Version}
		written, err := call(server, &pb.Request{Operation: &pb.Request_SetData{SetData: set}})
		if !strings.HasPrefix(status.Convert(err).Message(), "BadVersion") {
			return written.GetZxid(), err
		}
	}
}

// follow prints the events after the cursor until the stream fails, and returns where to resume.
func follow(server pb.CoordinationClient, cursor *pb.Cursor) (*pb.Cursor, error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	silence := time.AfterFunc(3*progress, cancel) // a paused server never closes the stream
	defer silence.Stop()
	stream, err := server.Watch(ctx, &pb.WatchRequest{Path: path, After: cursor, ProgressMs: uint32(progress.Milliseconds())})
	for err == nil {
		var response *pb.WatchResponse
		if response, err = stream.Recv(); err == nil && response.Oldest == nil {
			silence.Reset(3 * progress)
			for _, event := range response.Events {
				fmt.Println(event.Type, event.Zxid)
			}
			cursor = response.Cursor
		}
	}
	return cursor, err
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: example HOST:PORT,HOST:PORT,...")
	}
	var servers []pb.CoordinationClient
	for _, address := range strings.Split(os.Args[1], ",") {
		connection, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			log.Fatal(err)
		}
		servers = append(servers, pb.NewCoordinationClient(connection))
	}
	zxid, err := increment(servers[0])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("incremented at", zxid)
	cursor := &pb.Cursor{Zxid: zxid, Ordinal: math.MaxUint32} // after all events of that zxid
	for i := 0; ; i++ {
		cursor, err = follow(servers[i%len(servers)], cursor)
		switch status.Code(err) {
		case codes.OutOfRange, codes.InvalidArgument, codes.Unauthenticated:
			log.Fatal(err) // after OutOfRange, read the znode again and watch from that reply's zxid
		}
		time.Sleep(100 * time.Millisecond)
	}
}
