//go:build integration

package cli

import (
	"context"
	"net"
	"net/http"
	"slices"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient/schemas/schemastest"
)

// registry ADDRESS TOPIC ITEM... serves a schema registry until the script ends. It writes an Avro record for each item
// to the node at $HOST, with its number as the key.
func registry(ts *testscript.TestScript, _ bool, args []string) {
	mock := new(schemastest.Registry)
	id := mock.Add(args[1]+"-value", schemastest.Schema{Text: `{"type":"record","name":"Order","fields":[{"name":"item","type":"string"}]}`})
	l, err := net.Listen("tcp", args[0])
	ts.Check(err)
	server := &http.Server{Handler: mock}
	go server.Serve(l)
	ts.Defer(func() { _ = server.Close() }) // when the script ends

	client, err := kgo.NewClient(kgo.SeedBrokers(ts.Getenv("HOST")+":9092"), kgo.DefaultProduceTopic(args[1]))
	ts.Check(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for n, item := range args[2:] {
		order := kgo.KeySliceRecord([]byte{0, 0, 0, byte(n + 1)}, slices.Concat(id, []byte{byte(2 * len(item))}, []byte(item)))
		ts.Check(client.ProduceSync(ctx, order).FirstErr())
	}
}
