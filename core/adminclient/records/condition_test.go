package records

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
)

// matching returns the numbers of the records that meet a condition, or @ and the position at which it is refused. A question
// mark stands for a warning.
func matching(t *testing.T, where string) (found string) {
	t.Helper()
	m, err := Query{Where: where}.Compile()
	for i, value := range []string{
		`{"status":"paid","total":150,"at":"2026-01-31T08:00:00Z","ms":1769846400000,"day":20484,"coupon":true,"text":"War and Peace","name":"O'Brien","url":"/a?b=c&total=1"}`,
		`{"status":"open","total":50,"at":"2026-01-31T05:00:00.5-05:00","ms":1769853600000,"text":"Trick or Treat","name":"'s-Hertogenbosch","price(usd)":3,"slot":"10:00:00"}`,
		`{"text":"War","name":"<b>","state":"OR","url":"C:\\temp","note":"Rock and Roll!","f":"g(x)","at":"n/a"}`,
	} {
		if err != nil {
			break
		}
		if _, ok := m.Find(&Record{Value: []byte(value)}); ok {
			found += fmt.Sprint(i + 1)
		}
		err = m.Err()
	}
	if err == nil && m.Doubt() != nil {
		if m.Doubt().Likely {
			return found + "?"
		}
		err = m.Doubt()
	}
	if refusal, ok := errors.AsType[*ConditionError](err); ok && strings.Contains(refusal.Why, "as in ") {
		return fmt.Sprint("@", refusal.Position)
	}
	must.NoError(t, err)
	return found
}

func TestConditionsAreUnderstoodOrRefused(t *testing.T) {
	for want, conditions := range map[string][]string{
		"1": {
			"status = 'paid'", "status = ‘paid’", "status == “paid”", "'status'==='paid'", "status\u00a0=\u00a0paid", "total≥150", "coupon = True",
			"total > '100'", "total = 150 and coupon", "coupon = 'true'",
			"status = paid and total > 100", "status='paid' AND total>100", "coupon&&total>100", "status = paid and coupon", "total > 1 and coupon",
			"(status = paid or status = open) and total > 100", "total > 100 and(status = 'x' or (coupon))", "at < 2026-01-31 09:00 and total > 1",
			"at = 2026-01-31T09:00+01:00", "ms <= 2026-01-31 08:00", "name = O'Brien", "name = 'O''Brien'", `name = 'O\'Brien'`,
			"text = War and Peace", "text ~ war and peace and total > 1", "text = 'War and Peace'", "url = /a?b=c&total=1",
		},
		"2": {
			"status != 'paid'", "status <> paid", "total != '150'", "at > 2026-01-31 09:00", "at > '2026-01-31 9:00'", `at > "2026-01-31T10:00:00Z"`, "at > @1769850000 and total",
			"ms > 2026-01-31 09:00", "text = Trick or Treat", "name = 's-Hertogenbosch", "price(usd) = 3", "slot > 9:00",
		},
		"3":   {"name=<b>", "state = OR", "state = OR and text = War", `url = 'C:\temp'`, "note = Rock and Roll!", "(f = g(x))"},
		"12":  {"status = paid or status = open", "status = open || status = paid && total > 100", "at = 2026-01-31", "at <= 2026-01-31", "at < 2026-02", "at >= 2026", "at = 2026-01", "at <= 2026-01", "ms < now", "ms < -1s"},
		"":    {"status = ''", "total = null", "total = ''", "text = 50%", "text = War, Leo", "status = paid and total < 100", "ms > 1s ago", "at > -1s"},
		"?":   {"text ~ no such file or war", "text ~ peace and war", `total = "150"`, "status = not paid", "total = limit", "coupon = yes"},
		"12?": {`total != "150"`},
		"@1":  {"= 1", "status:paid", "'status = paid'", "!coupon"},
		"@5":  {"not status = paid"},
		"@6":  {"ms = today", "at = 08:00", "at > yesterday", "at > 31.01.2026", "at = 01/31/2026", "at > 09:00", "at > 2026-13-45", "at > 1769850000"},
		"@7":  {"total => 5", "total > = 5", "day > 2026-01-31"},
		"@8":  {"text ~ %war%", "text ~ ^war", "text ~ war.*peace", "status =~ paid", "status in (paid)", "status is null", "status !~ paid"},
		"@9":  {"total = 150 EUR", "total = 100..200", "total > 1,000", "total = 1,000", `total > "100"`, "total > limit", "total > $5", "status ="},
		"@10": {"status = 'paid", "status = paid'", "status = paid)", "status = paid;", "status = paid|x", "status = paid, open", "status = pa*", "status = pa%", "status = and total > 1"},
		"23":  {"text != War and Peace"},
		"@11": {"status != ['paid','x']", "status != ’paid’", "status != »paid«", `status != \"paid\"`},
		"@14": {"status = paid, total > 100"},
		"@15": {"status = paid or open", "status = paid total > 100", "status = paid & total > 100", "status = open and not absent", "status = paid and absent is null", "(status = paid", "total > 1 and < 9"},
		"@16": {"status != paid and open", "status != open and coupon"},
		"@17": {"status = 'paid' total > 1"},
		"@18": {"status = paid and"},
		"@20": {"status = 'paid' or 'open'"},
	} {
		for _, where := range conditions {
			if got := matching(t, where); got != want {
				t.Errorf("%s: got %q, want %q", where, got, want)
			}
		}
	}
}

func TestLiteralValueIsFoundAfterRecordsThatSuggestAnotherReading(t *testing.T) {
	for _, title := range []string{"Trick or Treat", "Trick, Treat", "Trick|Treat", "Trick*", "(Trick)", "Trick;", "Trick and not Treat"} {
		m, err := Query{Where: "title = " + title}.Compile()
		must.NoError(t, err)
		for _, value := range []string{"Trick", "Treat", title, "Trick"} {
			if _, found := m.Find(&Record{Value: fmt.Appendf(nil, `{"title":%q}`, value)}); found != (value == title) {
				t.Errorf("%s: found %s: %v", title, value, found)
			}
		}
		if m.Err() != nil || m.Doubt() != nil {
			t.Errorf("%s is refused: %v, %v", title, m.Err(), m.Doubt())
		}
	}
}

func TestRowsOfConnect(t *testing.T) {
	const payload = `{"before":null,"after":{"id":7,"tags":[{"n":"a"},{"n":"\u00fc"}]},"op":"c"}`
	columns, err := ParseColumns("op, payload.after.id after.tags.n,before, absent")
	must.NoError(t, err)
	r := &Record{
		Key: []byte(`{ "payload": 7, "schema": null }`), Value: []byte(`{"schema":{"type":"struct","field":"after"},"payload":` + payload + `}`),
		listing: Listing{Columns: columns, KeyPayload: true, ValuePayload: true},
	}
	e := r.row()
	if got := fmt.Sprintf("%s %s %s|%s|%s", e.Key.Bytes, e.Value.Bytes, e.Columns[0].Bytes, e.Columns[1].Bytes, e.Columns[2].Bytes); got != "7 "+payload+" c|7|a, ü" {
		t.Errorf("got %s", got)
	}
	if !e.Columns[3].Null || e.Columns[4] != nil || e.Value.Stored != len(r.Value) {
		t.Errorf("got %+v", e)
	}
	for q, want := range map[Query]string{{Where: "after.id = 7"}: `"id":7`, {Where: "payload.after.id = 7"}: `"id":7`, {Text: "after"}: "after", {Text: "struct"}: "struct"} {
		m, err := q.Compile()
		must.NoError(t, err)
		e, _ := m.Find(r)
		if v := e.Value; string(v.Bytes[v.MatchFrom:v.MatchTo]) != want || v.Payload == (want == "struct") {
			t.Errorf("%+v: got %+v", q, v)
		}
	}
	for _, other := range []string{`{"schema":"v1","payload":1}`, `{"schema":{},"payload":1,"id":2}`, `{"payload":1}`, `{"schema":{},"payload":`} {
		r.Value = []byte(other)
		if got := r.row().Value.Bytes; string(got) != other {
			t.Errorf("%s is shown as %s", other, got)
		}
	}
	for _, wrong := range []string{"a = 1", "a[", strings.Repeat("a,", maxColumns+1)} {
		if _, err := ParseColumns(wrong); err == nil {
			t.Errorf("the columns %q are accepted", wrong)
		}
	}
}

func TestConditionInAZone(t *testing.T) {
	now := time.Date(2026, 1, 31, 12, 0, 0, 0, time.FixedZone("", 3600))
	const value = `{"at":"2026-01-30T23:30:00Z","ms":1769815800000,"wall":"2026-01-31 00:30","day":"2026-01-31"}`
	for where, want := range map[string]bool{
		"at = 2026-01-31 0:30": true, "ms = 2026-01-31 00:30": true, "wall = 2026-01-31 00:30": true, "at = 2026-01-30 23:30Z": true,
		"at = 2026-01-31": true, "day = 2026-01-31": true, "at > -12h": true,
		"at = 2026-01-30 23:30": false, "at <= 2026-01-30": false, "day < 2026-01-31": false, "at > -11h": false,
	} {
		m, err := Query{Where: where, Now: now}.Compile()
		if err != nil {
			t.Fatal(err)
		}
		if _, found := m.Find(&Record{Value: []byte(value)}); found != want || len(m.Times()) != 1 {
			t.Errorf("%s: got %v with the times %v", where, found, m.Times())
		}
	}
}
