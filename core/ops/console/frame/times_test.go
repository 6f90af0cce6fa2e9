package frame

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"
)

func TestPositionsAreReadInTheBrowsersZone(t *testing.T) {
	for _, tt := range []struct {
		zone, text string
		end        bool
		want       string // empty for an error
	}{
		{"Europe/Berlin", "2027-01-05 9:00", false, "2027-01-05T09:00:00+01:00"},
		{"Europe/Berlin", "2027-07-05 09:00:00,250", false, "2027-07-05T09:00:00.25+02:00"},
		{"Europe/Berlin", "2027-01-05T09:00Z", false, "2027-01-05T10:00:00+01:00"},
		{"Europe/Berlin", "2027-03-28", true, "2027-03-29T00:00:00+02:00"}, // a day of 23 hours
		{"Europe/Berlin", "2027-03-28 00:00", true, "2027-03-28T00:00:00+01:00"},
		{"Europe/Berlin", "2026-10-25 02:30", false, ""}, // it occurs twice
		{"-03:30", "2027-01-05 09:00", false, "2027-01-05T09:00:00-03:30"},
		{"", "2027-01-08 10:00", false, "2027-01-08T10:00:00Z"},
		{"Local", "2027-01-05", false, ""},
		{"Mars/Olympus", "2027-01-05", false, ""},
	} {
		query := url.Values{zoneParameter: {tt.zone}}
		r := &Request{console: newSite(t).Console, HTTP: httptest.NewRequest(http.MethodGet, "/page?"+query.Encode(), nil)}
		target, err := r.ParsePosition(Position{Field: "from", Text: tt.text, End: tt.end})
		pinned, _ := url.Parse(r.Self())
		at, _ := target.Time()
		want, _ := time.Parse(time.RFC3339, tt.want)
		if got := pinned.Query().Get("from"); got != tt.want || (err == nil) != at.Equal(want) {
			t.Errorf("%q in %q: got %q, %v, %v, want %q", tt.text, tt.zone, got, at, err, tt.want)
		}
	}
}

func TestAConditionKeepsItsMomentAndZoneUntilItIsEdited(t *testing.T) {
	console := newSite(t).Console
	request := func(query url.Values) *Request {
		return &Request{console: console, HTTP: httptest.NewRequest(http.MethodGet, "/page?"+query.Encode(), nil)}
	}
	const then = "2021-01-05T11:00:00+01:00"
	link := request(url.Values{"where": {"at > -2h"}, zoneParameter: {"Europe/Berlin"}, nowParameter: {then}})
	form := url.Values{zoneParameter: {"Asia/Tokyo"}}
	for name, value := range link.Carry("where") {
		form.Set(name, value)
	}
	for where, zone := range map[string]string{"at > -2h": "Europe/Berlin", "at > -3h": "Asia/Tokyo"} {
		form.Set("where", where)
		r := request(form)
		now, err := r.NowOf("where")
		kept := now.Format(time.RFC3339) == then
		if err != nil || now.Location().String() != zone || kept != (where == "at > -2h") {
			t.Errorf("%s: got %v, %v, want a time in %s", where, now, err, zone)
		}
		if others, err := r.Now(); err != nil || others.Year() == 2021 || others.Location().String() != "Asia/Tokyo" {
			t.Errorf("%s: the other fields count from %v, %v", where, others, err)
		}
	}
}
