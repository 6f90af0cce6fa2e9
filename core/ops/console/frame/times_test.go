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
		{"", "-2h", false, "2027-01-08T10:00:00Z"},
		{"Local", "2027-01-05", false, ""},
		{"Mars/Olympus", "2027-01-05", false, ""},
	} {
		query := url.Values{zoneParameter: {tt.zone}, NowParameter: {"2027-01-08T12:00:00Z"}}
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
