//go:build integration

package console

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient/schemas/schemastest"
)

//test:long
func TestRecordsOfDebezium(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "changes", 1)
	const envelope = `{"schema":{"type":"struct","fields":[{"type":"int32","optional":false,"field":"id"}],"optional":false,"name":"shop.public.customers"},"payload":%s}`
	change := func(id int, op, before, after string) {
		payload := fmt.Sprintf(`{"before":%s,"after":%s,"source":{"connector":"postgresql","db":"shop","table":"customers"},"op":%q,"ts_ms":1769846400000}`, before, after, op)
		c.write(t, &kgo.Record{Topic: "changes", Key: fmt.Appendf(nil, envelope, fmt.Sprintf(`{"id":%d}`, id)), Value: fmt.Appendf(nil, envelope, payload)})
	}
	change(7, "c", "null", `{"id":7,"name":"Ada Lovelace"}`)
	change(8, "u", "null", `{"id":8,"name":"<b>Grace</b>"}`)
	change(7, "d", `{"id":7}`, "null")

	b := visit(t, admin, "topics/changes/records?from=0")
	equal(t, "keys", b.contents("key"), []string{`{"id":7}`, `{"id":8}`, `{"id":7}`})
	b.WantNot("struct")
	b.Fill("columns", "op, after.name")
	b.Follow("Show")
	equal(t, "columns", b.Texts(".records .column"), []string{"op", "after.name", "c", "Ada Lovelace", "u", "<b>Grace</b>", "d", "–"})
	b.Check("records-columns")

	b.Fill("where", "op != 'd' and after.id = 7 and ts_ms < 2026-01-31 09:00")
	b.Follow("Filter")
	b.Await("1 match. Finished")
	equal(t, "the columns of a search", b.Texts("td.column"), []string{"c", "Ada Lovelace"})
	b.Check("search-columns")
	b.Go("topics/changes/search?where=op+%3D+c+or+u")
	b.Await("at position 8")
	b.Go("topics/changes/search?where=after.id+%3D+%227%22")
	b.Await("is taken literally")
	equal(t, "the status for a wrong column", b.Try("topics/changes/records?columns=a%5B"), http.StatusUnprocessableEntity)

	b.Go("topics/changes/tail?columns=after.name")
	b.Await("Waiting for new records")
	change(9, "c", "null", `{"id":9,"name":"Edsger"}`)
	b.Await("Edsger")
	equal(t, "the columns of a tail", b.Texts("td.column"), []string{"Edsger"})
}

//test:long
func TestAmbiguousRecordIsMarked(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "refunds", 1)
	id := c.Registry.Add("refunds", schemastest.Schema{Type: "PROTOBUF", Text: `syntax = "proto3";
		message Order { map<string, string> tags = 1; message Paid { string payer = 1; } message Refunded { string reason = 1; } }`})
	c.write(t, &kgo.Record{Topic: "refunds", Value: append(id, "\x04\x00\x02\x0a\x04late"...)})
	b := visit(t, admin, "topics/refunds/records")
	b.awaitRegistry()
	b.Want("ambiguous Protobuf", `{"reason":"late"}`, "may be Order.Paid")
	b.Check("records-ambiguous")
	b.Follow("0")
	b.Want("The value is ambiguous")
}
