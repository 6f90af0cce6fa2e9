//go:build integration

package console

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

func equal(t *testing.T, what string, got, want any) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// noon is the time of the first numbered record.
var noon = time.Now().UTC().Truncate(24 * time.Hour).Add(-12 * time.Hour)

// writeNumbered writes the values n0, n1, ... to the partitions in turn, a minute apart.
func (c *cluster) writeNumbered(t *testing.T, topic string, partitions, count int) {
	t.Helper()
	var all []*kgo.Record
	for n := range count {
		all = append(all, &kgo.Record{Topic: topic, Partition: int32(n % partitions), Timestamp: noon.Add(time.Duration(n) * time.Minute), Value: fmt.Append(nil, "n", n)})
	}
	c.write(t, all...)
}

func (c *cluster) write(t *testing.T, records ...*kgo.Record) {
	t.Helper()
	must.NoError(t, c.Kafka.ProduceSync(step(t), records...).FirstErr())
}

// numbered returns the values from first to last, in either direction.
func numbered(first, last int) (values []string) {
	for n := min(first, last); n <= max(first, last); n++ {
		values = append(values, fmt.Sprint("n", n))
	}
	if first > last {
		slices.Reverse(values)
	}
	return values
}

func (b *browser) values() []string { return b.Texts(".records .value") }

// The records of a topic, through a proxy that serves the console under a prefix. The watcher fails the test for any
// request outside of it.
//
//test:gate
//test:long
func TestSmokeRecordsBehindProxy(t *testing.T) {
	c := shared(t)
	b := visitAt(t, c.ProxiedRoot, admin, "topics/orders/records")
	b.Check("records")
	b.Follow("Older")
	b.Follow(".records th a")
	b.Want("Offset", `"currency": "EUR"`)
	b.Check("record")
	b.Download("Download the value")
	b.Follow("Live tail")
	b.Await(`"customer"`)
	b.Follow("Search")
	b.Fill("q", "7302918374650192008")
	b.Follow("Search")
	b.Await("1 match. Finished")
	b.Want("order-48007")
	b.Follow("Produce")
	b.Fill("value", "through the proxy")
	b.Follow("Write the record")
	b.Want("Wrote a record to orders", "through the proxy")
	b.Follow("Groups")
	b.Follow("billing")
	b.Want("billing-1")
}

//test:long
func TestBrowse(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "numbers", 4)
	b := visit(t, admin, "topics/numbers/records")
	b.Want("No records yet")
	b.Screenshot("records-empty")

	c.writeNumbered(t, "numbers", 3, 120) // the last partition stays empty
	b.Go(b.Address())
	for _, turn := range []struct {
		link        string
		first, last int
	}{{"Older", 69, 20}, {"Older", 19, 0}, {"Newer", 69, 20}, {"Newest", 119, 70}, {"Oldest", 0, 49}, {"Newer", 50, 99}} {
		b.Follow(turn.link)
		equal(t, turn.link, b.values(), numbered(turn.first, turn.last))
	}
	equal(t, "a shared address", visitAt(t, c.ReadOnlyRoot, admin, b.Address()).values(), numbered(50, 99))

	b.Zone("Asia/Kolkata")
	b.Fill("from", noon.Format(time.DateOnly)+" 19:25")
	b.Follow("Show")
	equal(t, "from a local time", b.values(), numbered(115, 119))

	b.Fill("partition", " 1 ")
	b.Fill("from", "38")
	b.Fill("value-as", "Hex")
	b.Follow("Show")
	equal(t, "from an offset", b.values(), []string{"6e 31 31 35", "6e 31 31 38"})

	var start kadm.Offsets
	start.AddOffset("numbers", 0, 39, -1)
	_, err := c.Admin.DeleteRecords(step(t), start)
	must.NoError(t, err)
	b.Go("topics/numbers/records?partition=0&from=5")
	b.Want("before offset 39 have been deleted", "n117")

	for address, want := range map[string]struct {
		status int
		text   string
	}{
		"numbers/records?from=soon":     {http.StatusUnprocessableEntity, `"soon" is not`},
		"numbers/records?from=20240131": {http.StatusUnprocessableEntity, "is ambiguous"},
		"numbers/records?before=1.x":    {http.StatusUnprocessableEntity, "damaged"},
		"numbers/records?partition=4":   {http.StatusNotFound, "only 0 to 3"},
		"numbers/records/0/3":           {http.StatusNotFound, "has been deleted"},
		"numbres/records":               {http.StatusNotFound, "no such topic"},
	} {
		equal(t, address, b.Try("topics/"+address), want.status)
		b.Want(want.text)
	}
}

//test:long
func TestBrowseManyPartitions(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "wide", 103)
	c.writeNumbered(t, "wide", 103, 103)
	b := visit(t, admin, "topics/wide/records")
	b.Want("These are the partitions 0 to 99 of 103.")
	equal(t, "the first partitions", b.values(), numbered(99, 50))
	b.Follow("Show the next partitions")
	equal(t, "the others", b.values(), numbered(102, 100))
	b.Go("topics/wide/search?q=n102")
	b.Await("1 match. Finished: 103 of 103 offsets read.")
}

//test:long
func TestTransactionalAndCompactedRecords(t *testing.T) {
	c := shared(t)
	b := visit(t, admin, "topics/payments/records?partition=0&from=earliest")
	equal(t, "badges", b.Texts(".records .badge"), []string{"commit marker", "aborted", "abort marker", "pending"})
	b.Want("read_committed wait at offset 4")
	b.Check("records-transactions")
	b.Click("committed")
	b.Follow("Show")
	equal(t, "committed keys", b.Texts(".records .key"), []string{"payment-settled"})

	c.CreateTopic(t, "compacted", 1, "cleanup.policy", "compact", "segment.ms", "1", "min.cleanable.dirty.ratio", "0")
	c.write(t, &kgo.Record{Topic: "compacted", Key: []byte("kept"), Value: []byte("first")})
	must.NoError(t, lab.Await(step(t), "compaction", func(context.Context) (bool, string) {
		c.write(t, &kgo.Record{Topic: "compacted", Key: []byte("replaced"), Value: []byte("again")})
		b.Go("topics/compacted/records?from=0")
		return strings.Contains(b.Text(), "that compaction has emptied"), b.Text()
	}))
	b.Follow("0")
	b.Want("first")
	equal(t, "the status of the next record", b.Follow("Next"), http.StatusOK)
	equal(t, "the status of a removed record", b.Try("topics/compacted/records/0/1"), http.StatusNotFound)
	b.Want("Compaction has removed")
}

//test:long
func TestHostileRecords(t *testing.T) {
	topic := "topics/" + hostileTopic
	b := visit(t, admin, topic+"/records?from=0")
	equal(t, "keys", b.Texts(".records .key")[:5], []string{markup, "null", "empty", "null", "42"})
	equal(t, "null and empty", b.values()[2:4], []string{"null", "empty"})
	b.Want(`invoice\u202efdp.exe \x1b[2J zero\u200bwidth\n`)
	b.Check("records-hostile")

	for offset, rec := range hostileRecords() {
		b.Go(fmt.Sprint(topic, "/records/0/", offset))
		if len(rec.Value) > 0 && !bytes.Equal(b.Download("Download the value"), rec.Value) {
			t.Errorf("the download of offset %d differs from the value", offset)
		}
		switch offset {
		case 0:
			equal(t, "headers", b.Texts("#headers dd"), []string{markup, "null", "empty"})
			equal(t, "the key", string(b.Download("Download the key")), markup)
		case 1:
			b.Want(`"id": 18446744073709551615`, `"price": 0.10000000000000000001`, `"id": 1e400`, "</pre><script>")
			b.Follow("#value .formats a:nth-child(2)")
			b.Want(string(rec.Value))
		case 4:
			b.Want("00 01 ff fe 89 50 4e 47")
			b.Check("record-hex")
		case 6:
			b.Want("These are the first 64 KiB. The download has all 400,006 bytes.")
			b.WantNot("needle")
			b.Check("record-large")
		}
	}
	for text, want := range map[string]string{markup: markup, "NEEDLE": "longneedle", "forged": `\nevent: failure\n`} {
		b.Go(topic + "/search")
		b.Fill("q", text)
		b.Follow("Search")
		b.Await("1 match. Finished")
		b.Want(want)
	}
}

//test:long
func TestSearch(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "haystack", 3)
	c.writeNumbered(t, "haystack", 3, 150)
	b := visit(t, admin, "topics/haystack/search")
	b.Fill("q", "N")
	b.Follow("Search")
	b.Await("100 matches. Paused at the limit of 100 matches: 100 of 150 offsets read.")
	b.Await("Continue")
	b.Click("Continue")
	b.Await("150 matches. Finished")
	equal(t, "matches", slices.Sorted(slices.Values(b.values())), slices.Sorted(slices.Values(numbered(0, 149))))

	b.Fill("in", "Key")
	b.Follow("Search")
	b.Await("No record matches")

	b.Go("topics/orders/search?q=source%3Dapp&in=header&until=1")
	b.Await("Finished: 12 of 12 offsets read.")
	b.WantNot("source=web")
	b.Go("topics/orders/search?q=m%C3%BCller&from=-30")
	b.Await("Finished")
	equal(t, "the marked match", b.Texts(".match")[0], "Müller")
	b.Check("search")
	equal(t, "the status for bad hex", b.Try("topics/orders/search?q=xyz&match=hex"), http.StatusUnprocessableEntity)
}

//test:long
func TestSearchIsCancelledAndContinued(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "bulk", 1)
	producer := c.Client(t, kgo.DefaultProduceTopic("bulk"), kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(64<<20))
	// The first batch is too large to read. At the pace of a search, the others take 20 seconds.
	for i, size := range append([]int{40 << 20}, slices.Repeat([]int{16 << 20}, 40)...) {
		must.NoError(t, producer.ProduceSync(step(t), &kgo.Record{Key: fmt.Appendf(nil, "key-%d.", i), Value: make([]byte, size)}).FirstErr())
	}
	b := visit(t, admin, "topics/bulk/search?q=key&in=key")
	b.Await("key-1.")
	b.Click("Cancel")
	b.Want("Cancelled.")
	found := len(b.values())
	b.Click("Continue")
	b.Await(fmt.Sprintf("key-%d.", found+1))
	b.Click("Cancel")
	b.Want("ffset 0 of partition 0 is left out: the batch decompresses to more than 32 MiB")
	for i, key := range b.Texts(".records .key") {
		equal(t, "a match", key, fmt.Sprintf("key-%d.", i+1))
	}
	b.Screenshot("search-cancelled")
}

//test:long
func TestTail(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "live", 2)
	c.write(t, &kgo.Record{Topic: "live", Value: []byte("earlier")})
	b := visit(t, admin, "topics/live/tail")
	b.Await("Waiting for new records in 2 partitions.")
	b.Want("No new records yet")
	c.write(t, &kgo.Record{Topic: "live", Partition: 1, Value: []byte(markup)})
	b.Await("1 record.")
	c.write(t, &kgo.Record{Topic: "live", Value: []byte("later")})
	b.Await("2 records.")
	equal(t, "the tail", b.values(), []string{"later", markup})

	var burst []*kgo.Record
	for _, value := range numbered(0, 19_999) {
		burst = append(burst, &kgo.Record{Topic: "live", Value: []byte(value)})
	}
	c.write(t, burst...)
	b.Await("n19999")
	b.Await("the tail has skipped")
	b.Check("tail")
	_, err := c.Admin.DeleteTopic(step(t), "live")
	must.NoError(t, err)
	b.Await("Start again")
}

//test:long
func TestTailsAreLimitedAndLoseAccess(t *testing.T) {
	c := shared(t)
	must.NoError(t, c.CreateUser(step(t), "intern"))
	mayRead := func() *kadm.ACLBuilder {
		return kadm.NewACLs().Allow("User:intern").AllowHosts("*").Topics("customers").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral)
	}
	must.NoError(t, c.Allow(step(t), kadm.NewACLs().Allow("User:intern").Topics("customers").Operations(kadm.OpDescribe)))
	must.NoError(t, c.Allow(step(t), mayRead()))
	c.awaitMetadata(t)
	b := visit(t, "intern", "topics/customers/records")
	var statuses []int
	for range 5 {
		statuses = append(statuses, eval[int](b, `async () => { const r = await fetch("topics/customers/tail/events"); (window.held ??= []).push(r); return r.status }`))
	}
	equal(t, "five tails", statuses, []int{200, 200, 200, 200, 429})
	eval[chromedp.Void](b, `async () => { for (const r of window.held) await r.body.cancel() }`)

	restart := func() {
		t.Helper()
		b.await("Waiting", func() { // the node may take a moment to notice that the others have gone
			eval[chromedp.Void](b, `() => { const e = document.getElementById("toggle"); if (e.textContent === "Start again") e.click() }`)
		})
	}
	b.Go("topics/customers/tail")
	restart()
	_, err := c.Admin.DeleteACLs(step(t), mayRead())
	must.NoError(t, err)
	b.Await("not authorized for the topic")

	must.NoError(t, c.Allow(step(t), mayRead()))
	restart()
	eval[chromedp.Void](b, `async () => { await fetch("logout", { method: "POST", body: new URLSearchParams() }) }`)
	b.Await("Your session has ended")
}

//test:long
func TestProduceAndDownload(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "typed", 2, "max.message.bytes", "2000")
	b := visit(t, admin, "topics/typed/produce")
	const typed = "\n {\"é\": 9007199254740993}\n\t</textarea>&amp; "
	b.Fill("key", "0xFF 0")
	b.Fill("key-as", "Hex")
	b.Fill("value", typed)
	b.Fill("header-name", "trace")
	b.Fill("header-value", " a=b ")
	b.Click("Add a header")
	b.Press("tombstone\t\tN")
	b.Fill("partition", "1")
	equal(t, "the status for bad hex", b.Follow("Write the record"), http.StatusUnprocessableEntity)
	b.Want("The key is not valid")
	b.Check("produce")
	b.Fill("key", "0xFF 00") // the rest of the form is kept
	b.Follow("Write the record")
	b.Want("Wrote a record to typed, at offset 0 of partition 1.")
	one := b.Download("Download as JSON")

	b.Go("topics/typed/produce?partition=1")
	b.Fill("value", strings.Repeat("x", 3000))
	b.Follow("Write the record")
	b.Want("MESSAGE_TOO_LARGE")
	b.Fill("value", "")
	b.Follow("Write the record")
	b.Go("topics/typed/produce?partition=1")
	b.Fill("key", "gone") // typing makes it text
	b.Fill("value-as", "Null")
	b.Follow("Write the record")

	b.Follow("Records")
	b.Follow("Download")
	b.Check("download")
	file := b.Download("Download")
	var lines []section
	for line := range bytes.Lines(file) {
		var fields section
		must.NoError(t, json.Unmarshal(line, &fields))
		delete(fields, "timestamp")
		lines = append(lines, fields)
	}
	equal(t, "the file", lines, []section{
		{"topic": "typed", "partition": 1.0, "offset": "0", "key_base64": "/wA=", "value": typed, "headers": []any{section{"name": "trace", "value": " a=b "}, section{"name": "tombstone", "value": nil}}},
		{"topic": "typed", "partition": 1.0, "offset": "1", "key": nil, "value": "", "headers": []any{}},
		{"topic": "typed", "partition": 1.0, "offset": "2", "key": "gone", "value": nil, "headers": []any{}},
	})
	b.Fill("until", "0")
	equal(t, "a range of one record", string(b.Download("Download")), string(one))
}

//test:long
func TestRecordsAsViewer(t *testing.T) {
	b := visit(t, viewer, "topics/orders/records")
	b.Want("order-")
	b.Go("topics/orders/search?q=order-48007")
	b.Await("1 match. Finished")
	b.Follow("Live tail")
	b.Await("order-")
	b.Follow("Produce")
	b.Want("You cannot write records here")
	equal(t, "the status of a write", b.Post("topics/orders/produce", "value", "x"), http.StatusForbidden)
	for _, topic := range []string{"payments", "absent"} { // they must look the same
		for _, page := range []string{"records", "records/0/0", "records/0/0/value", "records/download", "records.jsonl", "search", "search/events?q=a", "tail", "tail/events", "produce"} {
			equal(t, topic+"/"+page, eval[int](b, `async (address) => (await fetch(address)).status`, "topics/"+topic+"/"+page), http.StatusForbidden)
		}
	}
}

//test:long
func TestRecordsReadOnly(t *testing.T) {
	b := visitAt(t, shared(t).ReadOnlyRoot, admin, "topics/orders/produce")
	b.Want("You cannot write records here", "This console is read-only")
	equal(t, "the status of a write", b.Post("topics/orders/produce", "value", "x"), http.StatusForbidden)
}
