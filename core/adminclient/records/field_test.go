package records

import (
	"testing"
	"time"

	"github.com/quorate/quorate/core/adminclient/schemas"
)

const order = ` {"id": 9007199254740993, "customer": {"n\u0061me": "J\u00fcrgen \"J\"", "tier": null}, "total": 19.90, "zip": "007", "big": "12",
	"items": [{"sku": "LAMP", "tags": []}, {"sku": "DESK", "tags": ["oak", "]"]}], "a.b": true, "at": "2026-01-31T09:00:00Z"} `

func TestWhere(t *testing.T) {
	for where, want := range map[string]string{
		"id = 9007199254740993": `"id": 9007199254740993`, "id=9007199254740992": "", "id > 9007199254740992": `"id": 9007199254740993`,
		"total == 19.9": `"total": 19.90`, `total = "19.90"`: "", "total < 100": `"total": 19.90`, "total >= 2e1": "", "total <= 19.9": `"total": 19.90`, "total < abc": "",
		"zip = 7": "", "zip = 007": `"zip": "007"`, "big = 12": `"big": "12"`, "big > 9": `"big": "12"`,
		`customer.name = Jürgen "J"`: `"n\u0061me": "J\u00fcrgen \"J\""`, "$.customer.name ~ JÜR": `"n\u0061me": "J\u00fcrgen \"J\""`, "name": "",
		"customer.tier": `"tier": null`, "customer.tier = null": `"tier": null`, "customer.tier != null": "", "absent != 1": "", "id.deeper": "",
		"items.sku = DESK": `"sku": "DESK"`, "items[0].sku = DESK": "", ".items[1].tags[0]": `"oak"`, "items.tags = ]": `"]"`, "items.tags": `"tags": []`,
		`"a.b" = true`: `"a.b": true`, "a.b = true": "", "at >= 2026-01-31": `"at": "2026-01-31T09:00:00Z"`, "at >= 2026-02": "",
	} {
		m, err := Query{Where: where}.Compile()
		if err != nil {
			t.Fatal(err)
		}
		e, found := m.Find(&Record{Value: []byte(order)})
		if got := string(e.Value.Bytes[e.Value.MatchFrom:e.Value.MatchTo]); got != want || found != (want != "") {
			t.Errorf("%s: got %t with %s, want %s", where, found, got, want)
		}
	}
	for _, q := range []Query{{Where: "= 1"}, {Where: "a ="}, {Where: "a b"}, {Where: `a = "x`}, {Where: "a[x]"}, {Where: "a", In: "header"}} {
		if _, err := q.Compile(); err == nil {
			t.Errorf("%+v is accepted", q)
		}
	}
}

func TestWhereWithTextAndKeys(t *testing.T) {
	r := &Record{Key: []byte(`{"k":1}`), Value: []byte{0, 1}, Decoded: Decoded{Value: schemas.Reading{Text: []byte(order)}}}
	for q, want := range map[Query]bool{
		{Where: "total > 1"}: true, {Where: "total > 1", Text: "lamp"}: true, {Where: "total > 1", Text: "chair"}: false, {Where: "total < 1", Text: "lamp"}: false,
		{Where: "k = 1"}: false, {Where: "k = 1", In: "key"}: true, {Where: "total", In: "key"}: false,
	} {
		m, err := q.Compile()
		if err != nil {
			t.Fatal(err)
		}
		if _, got := m.Find(r); got != want {
			t.Errorf("%+v: got %t, want %t", q, got, want)
		}
	}
}

func FuzzWhere(f *testing.F) {
	f.Add("items[1].tags ~ o", []byte(order))
	f.Add(`"\n" >= -1e3`, []byte("\x00\x00\x00\x00\x01[[{\"\\n\":\"1\"}]]"))
	f.Fuzz(func(t *testing.T, where string, value []byte) {
		if c, err := parseCondition(where, time.Time{}); err == nil {
			if at, length := c.find(value); at >= 0 && (length <= 0 || at+length > len(value)) {
				t.Errorf("got %d bytes at %d of %d", length, at, len(value))
			}
		}
	})
}
