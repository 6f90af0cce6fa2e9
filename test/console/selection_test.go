//go:build integration

package console

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/test/must"
)

// downloaded returns the values in the file that the form on the page leads to.
func (b *browser) downloaded() (values []string) {
	b.t.Helper()
	for line := range bytes.Lines(b.Download("Download")) {
		var record struct{ Value *string }
		must.NoError(b.t, json.Unmarshal(line, &record))
		if record.Value == nil {
			b.Fatalf("the file has the line %s", line)
		}
		values = append(values, *record.Value)
	}
	return values
}

func sorted(values []string) []string { return slices.Sorted(slices.Values(values)) }

// hourly creates a topic with two partitions, and a record for each hour of 3 to 5 January 2021 in UTC.
func (c *cluster) hourly(t *testing.T, topic string) {
	t.Helper()
	c.CreateTopic(t, topic, 2, "retention.ms", "-1")
	var all []*kgo.Record
	for n := range 72 {
		at := time.Date(2021, 1, 3, n, 0, 0, 0, time.UTC)
		all = append(all, &kgo.Record{Topic: topic, Partition: int32(n % 2), Timestamp: at, Value: fmt.Appendf(nil, `{"at":%q,"third":%d}`, at.Format(time.RFC3339), n%3)})
	}
	c.write(t, all...)
}

//test:long
func TestTimesAreReadInTheBrowsersZone(t *testing.T) {
	c := shared(t)
	c.hourly(t, "hours")
	c.commit(t, "punctual", "hours", 0, 0)
	b := visit(t, admin, "topics/hours/records")
	b.Zone("Europe/Berlin")
	const used = "2021-01-05 09:00:00 +01:00 (Europe/Berlin)"
	for _, typed := range []string{"2021-01-05 09:00", "2021-01-05 9:00", "2021-01-05 09:00:00,000", `"2021-01-05t09:00"`, "2021-01-05 08:00 UTC"} {
		b.Go("topics/hours/records")
		b.Fill("from", typed)
		b.Follow("Show")
		b.Want("From " + used)
		equal(t, typed, b.values()[0], `{"at":"2021-01-05T08:00:00Z","third":2}`)

		b.Go("groups/punctual/reset")
		b.Fill("to", typed)
		b.Follow("Preview")
		b.Want("at or after "+used, "skip 56 records")
	}
	b.Follow("Reset 2 offsets")
	equal(t, "the offset", c.committed(t, "punctual", "hours"), int64(28))

	b.Go("topics/hours/search")
	b.Fill("where", "at = 2021-01-05 9:00")
	b.Follow("Search")
	b.Await("1 match. Finished")
	b.Want("compared with "+used, "2021-01-05T08:00:00Z")
	other := visit(t, admin, b.Address()) // in UTC
	other.Await("1 match. Finished")
	other.Want("2021-01-05T08:00:00Z")
}

//test:long
func TestASharedAddressKeepsItsTime(t *testing.T) {
	b := visit(t, admin, "topics/orders/search")
	b.Fill("from", "-2h")
	b.Fill("where", "at > -1h")
	b.Follow("Search")
	times := b.Texts("#times")
	address, err := url.Parse(b.Address())
	must.NoError(t, err)
	from, err := time.Parse(time.RFC3339, address.Query().Get("from"))
	must.NoError(t, err)
	equal(t, "the moment of the search", address.Query().Get("now"), from.Add(2*time.Hour).Format(time.RFC3339))
	b.Go(b.Address())
	equal(t, "the times of the shared address", b.Texts("#times"), times)

	b.Go("topics/orders/records?from=-2h")
	if older := eval[string](b, `() => location.href + document.querySelector(".pager a").href`); strings.Contains(older, "-2h") {
		t.Errorf("the page and its link are %s", older)
	}
}

//test:long
func TestDownloadsHaveWhatTheirRangeNames(t *testing.T) {
	c := shared(t)
	c.hourly(t, "days")
	b := visit(t, admin, "topics/days/records?from=newest")
	b.Zone("Europe/Berlin")
	listed := b.values()
	b.Follow("Download")
	equal(t, "the newest records", sorted(b.downloaded()), sorted(listed))

	b.Fill("from", "2021-01-04")
	b.Fill("until", "2021-01-04")
	day := sorted(b.downloaded())
	if len(day) != 24 {
		t.Fatalf("the day has the records %q", day)
	}
	equal(t, "its first and last record", []string{day[0], day[23]}, []string{`{"at":"2021-01-03T23:00:00Z","third":2}`, `{"at":"2021-01-04T22:00:00Z","third":1}`})

	b.Fill("until", "2021-01-02")
	equal(t, "the status for an empty range", b.Follow("Download"), http.StatusNotFound)
	b.Want("There is nothing to download", "The range has no records")
	b.Fill("from", "soon")
	equal(t, "the status for a bad time", b.Follow("Download"), http.StatusUnprocessableEntity)
	b.Want(`"soon" is not`)
	b.Fill("from", "2021-01-05 23:30") // the form is still there
	b.Fill("until", "")
	equal(t, "the last record", b.downloaded(), []string{`{"at":"2021-01-05T23:00:00Z","third":2}`})
}

//test:long
func TestADownloadKeepsTheTimesThatItsPageNames(t *testing.T) {
	c := shared(t)
	c.hourly(t, "linked")
	b := visit(t, admin, "topics")
	b.Zone("Asia/Tokyo")
	open := func(pairs ...any) { b.Go(frame.Query("topics/linked/records/download?zone=Europe/Berlin", pairs...)) }
	eight := []string{`{"at":"2021-01-05T08:00:00Z","third":2}`}

	b.Go(frame.Query("topics/linked/search?zone=Europe/Berlin", "where", "at = 2021-01-05 9:00"))
	b.Follow("Download the matches")
	equal(t, "the file of a shared search", b.downloaded(), eight)
	b.Fill("from", "2021-01-05 17:00")
	equal(t, "the file with a start in the browser's zone", b.downloaded(), eight)
	b.Fill("where", "at = 2021-01-05 17:00")
	equal(t, "the file for a condition in the browser's zone", b.downloaded(), eight)

	open("from", "2021-01-05 9:00", "until", "2021-01-05 10:00")
	equal(t, "the file of a shared range", b.downloaded(), eight)

	open("where", "at >= -2h and at < -1h", "now", "2021-01-05T10:00:00Z")
	equal(t, "the file of an old link", b.downloaded(), eight)
	b.Fill("from", "-3h")
	equal(t, "the status for a start that counts from the present", b.Follow("Download"), http.StatusNotFound)
	b.Fill("from", "")
	equal(t, "the file of the form that has come back", b.downloaded(), eight)
	b.Fill("where", "at > -3h")
	equal(t, "the status for a condition that counts from the present", b.Follow("Download"), http.StatusNotFound)
}

//test:long
func TestADownloadHasTheRecordsOfATurnedPage(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "leaves", 3)
	c.writeNumbered(t, "leaves", 3, 240)
	b := visit(t, admin, "topics")
	for query, turns := range map[string][]string{
		"from=newest": {"Older"}, "from=newest&partition=1-2": {"Older", "Older", "Newer"}, "from=60": {"Older"},
	} {
		b.Go("topics/leaves/records?" + query)
		for _, turn := range turns {
			b.Follow(turn)
		}
		listed := b.values()
		b.Follow("Download")
		equal(t, query, sorted(b.downloaded()), sorted(listed))
	}
	b.Check("download-page")
	b.Follow("Choose a range instead")
	b.Want("A position is an offset")

	b.Go("topics/leaves/records?from=60")
	b.Follow("Newer")
	b.Follow("Download")
	equal(t, "the range around a later page", sorted(b.downloaded()), sorted(numbered(180, 239)))
}

//test:long
func TestAllFieldsApplyTogether(t *testing.T) {
	c := shared(t)
	c.hourly(t, "sieve")
	b := visit(t, admin, "topics/sieve/records")
	for _, button := range []string{"Filter", "Show"} {
		b.Go("topics/sieve/records")
		b.Fill("partition", "1")
		b.Fill("from", "2021-01-05 12:00Z")
		b.Fill("where", "third = 0")
		b.Follow(button)
		b.Await("Finished")
		equal(t, button, b.values(), []string{`{"at":"2021-01-05T15:00:00Z","third":0}`, `{"at":"2021-01-05T21:00:00Z","third":0}`})
	}
	b.WantNot("Contains, in any case")
	b.Fill("q", "T21")
	b.Want("Contains, in any case")
	b.Follow("Search")
	b.Await("1 match. Finished")

	b.Go("topics/sieve/search?where=third+%3D+1+and+fourth+%3D+1")
	b.Await("No value in the range has the field fourth.")
	b.Go("topics/sieve/search?where=third+%3D+7")
	b.Await("none meets the condition")
}

//test:long
func TestMatchesCanBeDownloadedAndComeBack(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "sales", 3)
	var all []*kgo.Record
	var want []string
	for n := range 20_000 {
		value := fmt.Sprintf(`{"n":%d,"customer":{"id":"C%d"}}`, n, n%125)
		all = append(all, &kgo.Record{Topic: "sales", Partition: int32(n % 3), Value: []byte(value)})
		if n%125 == 42 {
			want = append(want, value)
		}
	}
	c.write(t, all...)
	b := visit(t, admin, "topics/sales/search")
	b.Fill("where", "customer.id = C42")
	b.Follow("Search")
	b.Await("Continue")
	b.Click("Continue")
	b.Await("160 matches. Finished")
	b.Follow("Download the matches")
	b.Check("download-matches")
	equal(t, "the file", sorted(b.downloaded()), sorted(want))
	b.Fill("q", `"n":167,`)
	equal(t, "the file for a text and a field", b.downloaded(), want[1:2])
	b.Fill("where", "n > 1,000")
	equal(t, "the status for a bad condition", b.Follow("Download"), http.StatusUnprocessableEntity)

	b.Back()
	b.Back()
	b.Await("160 matches. Finished")
	equal(t, "the matches after Back", sorted(b.values()), sorted(want))
}

// The search reads more than a download may, and is silent for seconds between its two matches.
//
//test:long
func TestFewMatchesInALargeTopicAreDownloaded(t *testing.T) {
	c := shared(t)
	c.CreateTopic(t, "sparse", 1)
	producer := c.Client(t, kgo.DefaultProduceTopic("sparse"), kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(32<<20))
	padding := make([]byte, 16<<20)
	for _, value := range slices.Concat([][]byte{[]byte("first")}, slices.Repeat([][]byte{padding}, 17), [][]byte{[]byte("last")}) {
		must.NoError(t, producer.ProduceSync(step(t), &kgo.Record{Key: fmt.Append(nil, len(value) < len(padding)), Value: value}).FirstErr())
	}
	b := visit(t, admin, "topics/sparse/records/download?q=true&in=key")
	equal(t, "the file", b.downloaded(), []string{"first", "last"})
}
