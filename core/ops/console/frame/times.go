package frame

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"
	_ "time/tzdata" // a container may have no zones

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/parse"
)

const (
	// zoneParameter names the browser's zone. page.js adds it to each form that has a field with data-time.
	zoneParameter = "zone"
	// nowParameter fixes the moment from which times such as -2h count, where Pin cannot replace them.
	nowParameter = "now"
	// These follow the name of a field in the parameters of Carry.
	shownSuffix, zoneSuffix = "-shown", "-zone"
)

// times is how a request reads the times that a person has typed.
type times struct {
	now    time.Time // zero until Now is called
	used   []usedTime
	pinned []any // pairs for Query
}

// usedTime is a time as the page names it above its content.
type usedTime struct{ Label, Text string }

// Now returns the moment from which typed times count, in the browser's zone. It is the cluster's time, and in doubt
// the earlier one, which skips no records.
func (r *Request) Now() (time.Time, error) {
	if !r.times.now.IsZero() {
		return r.times.now, nil
	}
	zone, err := loadZone(r.Value(zoneParameter))
	if err != nil {
		return time.Time{}, err
	}
	r.times.now = r.Clock().Date(time.Now()).Truncate(time.Second).In(zone)
	return r.times.now, nil
}

// NowOf is like Now, for a field whose times Pin cannot replace, such as a condition. It returns the moment of PinNow
// or Carry, unless the person has edited the field since.
func (r *Request) NowOf(field string) (time.Time, error) {
	now, err := r.Now()
	if err != nil {
		return time.Time{}, err
	}
	zone := now.Location()
	if shown := r.Value(field + shownSuffix); shown != "" {
		if shown != r.Value(field) {
			return now, nil
		}
		if zone, err = loadZone(r.Value(field + zoneSuffix)); err != nil {
			return time.Time{}, err
		}
	}
	if fixed := r.Value(nowParameter); fixed != "" {
		if now, err = parse.Time(fixed, now.In(zone)); err != nil {
			return time.Time{}, Errorf(http.StatusUnprocessableEntity, "the address is damaged: %w", err)
		}
	}
	return now.In(zone), nil
}

// Carry returns the hidden fields that make a form read a field as this page has, in a browser in any zone. A form
// needs them if its result cannot name the times that it has used, as a download cannot.
func (r *Request) Carry(field string) map[string]string {
	now, err := r.NowOf(field)
	if err != nil || r.Value(field) == "" {
		return nil // the page shows the error
	}
	return map[string]string{field + shownSuffix: r.Value(field), field + zoneSuffix: now.Location().String(), nowParameter: now.Format(time.RFC3339)}
}

// loadZone reads a name such as Europe/Berlin, or the offset that a browser reports for a zone without a name. An
// address without a zone is in UTC.
func loadZone(name string) (*time.Location, error) {
	if t, err := parse.Time("2000-01-01 00:00"+name, time.Time{}); err == nil && name != "" {
		_, east := t.Zone()
		return time.FixedZone(name, east), nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil || zone == time.Local {
		return nil, Errorf(http.StatusUnprocessableEntity, "the time zone %q is not known; remove the parameter zone from the address, and write times with their offset, as in 2026-01-31 09:00+01:00", name)
	}
	return zone, nil
}

// Position is a place in partitions that a person has typed into a field.
type Position struct {
	Field, Label string
	Text         string
	// End makes a date mean the end of that day instead of its beginning.
	End bool
}

// ParsePosition is like adminclient.ParseResetTarget. If the position is a time, the page names it, and its address gets that
// time in place of the text. The address then means the same later, and in other zones.
func (r *Request) ParsePosition(p Position) (adminclient.ResetTarget, error) {
	now, err := r.Now()
	if err != nil {
		return adminclient.ResetTarget{}, err
	}
	target, err := adminclient.ParseResetTarget(p.Text, now)
	at, isTime := target.Time()
	if err != nil || !isTime {
		return target, err
	}
	at = at.In(now.Location())
	if p.End && regexp.MustCompile(`^\d{4}-\d\d-\d\d$`).MatchString(parse.Clean(p.Text)) {
		at = endOfDay(at)
	}
	r.UsesTime(p.Label, at)
	r.Pin(p.Field, at.Format(time.RFC3339Nano))
	return adminclient.TargetAt(at), nil
}

func endOfDay(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day()+1, 0, 0, 0, 0, t.Location())
}

// UsesTime makes the page name a time that its content depends on. The label begins a sentence.
func (r *Request) UsesTime(label string, at time.Time) {
	at = at.In(r.times.now.Location())
	text := at.Format("2006-01-02 15:04:05.999")
	if at.Location() == time.UTC {
		text += " UTC"
	} else {
		text += fmt.Sprintf("%s (%s)", at.Format(" -07:00"), at.Location())
	}
	r.times.used = append(r.times.used, usedTime{label, text})
}

// PinNow adds the result of NowOf to the page's address.
func (r *Request) PinNow(now time.Time) { r.Pin(nowParameter, now.Format(time.RFC3339)) }

// Pin changes parameters of the page's address, as in Query: in Self, and in the browser's address bar.
func (r *Request) Pin(pairs ...any) { r.times.pinned = append(r.times.pinned, pairs...) }

// Pinned is like Value, for a parameter that Pin may have changed.
func (r *Request) Pinned(name string) string {
	_, query, _ := strings.Cut(r.Self(), "?")
	values, _ := url.ParseQuery(query) // Self has encoded it
	return strings.TrimSpace(values.Get(name))
}

// Beside returns the address of another page with this page's parameters, changed as in Query.
func (r *Request) Beside(path string, pairs ...any) string {
	_, query, _ := strings.Cut(r.Self(), "?")
	return Query(path+"?"+query, pairs...)
}
