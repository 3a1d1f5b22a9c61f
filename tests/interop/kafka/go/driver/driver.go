// Package driver reads commands and writes answers as lines of JSON. ../../drivers.py describes them.
package driver

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"
)

// Timeout bounds one command.
const Timeout = 20 * time.Second

// Record has a null key or value where the pointer is nil.
type Record struct {
	Partition int32             `json:"partition"`
	Offset    int64             `json:"offset"`
	Key       *string           `json:"key"`
	Value     *string           `json:"value"`
	Headers   map[string]string `json:"headers"`
}

// Command has the arguments of all commands.
type Command struct {
	Do, Topic, Group, ID, Codec, Acks string
	Partition, Partitions             int32
	Replicas                          int16
	Count                             int
	Offset                            int64
	Idempotent                        bool
	Records                           []Record
	Config                            map[string]*string
}

// Handlers maps the name of a command to its implementation.
type Handlers map[string]func(Command) (any, error)

// Bytes keeps null apart from empty.
func Bytes(text *string) []byte {
	if text == nil {
		return nil
	}
	return []byte(*text)
}

// Text is the inverse of Bytes.
func Text(bytes []byte) *string {
	if bytes == nil {
		return nil
	}
	text := string(bytes)
	return &text
}

// Serve answers commands until standard input ends. errorCode gives Kafka's error code, or -1 for an error of the client.
func Serve(handlers Handlers, errorCode func(error) int) {
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var command Command
		if err := in.Decode(&command); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		var result any
		err := fmt.Errorf("unknown command %q", command.Do)
		if handler, known := handlers[command.Do]; known {
			result, err = handler(command)
		}
		answer := map[string]any{"result": result}
		if err != nil {
			answer = map[string]any{"error": errorCode(err), "text": err.Error()}
		}
		if err := out.Encode(answer); err != nil {
			log.Fatal(err)
		}
	}
}
