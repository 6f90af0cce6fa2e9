package frame

import (
	"fmt"
	"html/template"
	"math"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/parse"
)

// unknown stands for a figure that is not known.
const unknown = "–"

func templateFuncs() template.FuncMap {
	return template.FuncMap{
		"name": func(s string) template.HTML {
			return template.HTML(`<bdi class="name">` + template.HTMLEscapeString(Visible(s)) + `</bdi>`)
		},
		"text":     func(s string) string { return visible(strings.ReplaceAll(s, "\r\n", "\n"), "\n\t") },
		"visible":  Visible,
		"number":   func(n any) string { return FormatNumber(integer(n)) },
		"bytes":    func(n any) string { return FormatBytes(integer(n)) },
		"rate":     FormatRate,
		"flow":     BytesPerSecond.Format,
		"duration": FormatDuration,
		"time":     func(t time.Time) template.HTML { return timeElement(t, "", t.UTC().Format("2006-01-02 15:04:05 UTC")) },
		"ago": func(t time.Time) template.HTML {
			return timeElement(t, "ago", FormatDuration(max(0, time.Since(t)).Truncate(time.Second))+" ago")
		},
		"plural":  func(n any, noun string) string { return Plural(integer(n), noun) },
		"ids":     func(ids []int32) string { return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ", ") },
		"path":    Path,
		"query":   Query,
		"segment": Segment,
		"only":    Only,
		"empty":   emptyState,
	}
}

// emptyState returns the data of the template "empty".
func emptyState(title, help string, command ...string) map[string]string {
	return map[string]string{"Title": title, "Help": help, "Command": strings.Join(command, "\n")}
}

// integer converts a number of any type. It panics for other values, which makes the template fail.
func integer(n any) int64 { return reflect.ValueOf(n).Convert(reflect.TypeFor[int64]()).Int() }

func timeElement(t time.Time, class, text string) template.HTML {
	if t.IsZero() {
		return unknown
	}
	return template.HTML(fmt.Sprintf(`<time class=%q datetime=%q>%s</time>`, class, t.UTC().Format("2006-01-02T15:04:05.000Z"), text))
}

// Visible replaces the characters that could hide or reorder text, and bytes that are not UTF-8, with Go's escapes.
func Visible(s string) string { return visible(s, "") }

func visible(s, keep string) string {
	var out strings.Builder
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		joins := keep != "" && (r == '\u200c' || r == '\u200d') // needed by emoji and by several scripts
		hidden := unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp) && !joins && !strings.ContainsRune(keep, r)
		if hidden || r == utf8.RuneError && size == 1 {
			out.WriteString(strings.Trim(strconv.QuoteToASCII(s[:size]), `"`))
		} else {
			out.WriteString(s[:size])
		}
		s = s[size:]
	}
	return out.String()
}

// FormatNumber formats a number exactly: 1,234,567.
func FormatNumber(n int64) string {
	digits := strconv.FormatInt(n, 10)
	for i := len(digits) - 3; i > 0 && digits[i-1] != '-'; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// Plural is humanize.Plural with grouped digits: "1 topic", "1,200 topics".
func Plural[N int | int32 | int64](n N, noun string) string {
	_, inflected, _ := strings.Cut(humanize.Plural(n, noun), " ")
	return FormatNumber(int64(n)) + " " + inflected
}

// FormatBytes formats a size: 512 B, 1.2 MiB. A negative size is unknown.
func FormatBytes(n int64) string {
	if n < 0 {
		return unknown
	}
	return humanize.Bytes(n)
}

// FormatRate formats a rate roughly: 0.3, 120, 1.2k. NaN is unknown.
func FormatRate(v float64) string {
	if !isFinite(v) {
		return unknown
	}
	if v > 0 && v < 0.05 {
		return "<0.1"
	}
	return humanize.Scaled(v, 1000, "", "k", "M", "G")
}

// FormatDuration formats a duration in at most two units: 1.5 ms, 12 s, 3 min 5 s, 7 d. A negative one is unknown.
func FormatDuration(d time.Duration) string {
	const day = 24 * time.Hour
	pair := func(large time.Duration, largeUnit string, small time.Duration, smallUnit string) string {
		text := fmt.Sprintf("%d %s", d/large, largeUnit)
		if rest := d % large / small; rest > 0 {
			text += fmt.Sprintf(" %d %s", rest, smallUnit)
		}
		return text
	}
	switch {
	case d < 0:
		return unknown
	case d == 0:
		return "0 s"
	case d < time.Minute:
		return humanize.Scaled(float64(d)/float64(time.Microsecond), 1000, " µs", " ms", " s")
	case d < time.Hour:
		return pair(time.Minute, "min", time.Second, "s")
	case d < day:
		return pair(time.Hour, "h", time.Minute, "min")
	}
	return pair(day, "d", time.Hour, "h")
}

// PlainSetting converts a value such as "7 days" or "1.5 GiB" into the number that a setting takes.
func PlainSetting(key, value string) (string, error) {
	plain, err := parse.Setting(key, value)
	if err != nil {
		return "", Errorf(http.StatusUnprocessableEntity, "%s: %w", key, err)
	}
	return plain, nil
}

// SettingInWords explains a setting's value: "7 d" for 604800000. It returns "" if there is nothing to explain.
func SettingInWords(key, value string) string {
	n, err := strconv.ParseInt(value, 10, 64)
	switch {
	case err != nil:
	case n == math.MaxInt64, n == -1 && strings.HasPrefix(strings.TrimPrefix(key, "log."), "retention."):
		return "no limit"
	case strings.HasSuffix(key, ".ms") && n >= 1000 && n < math.MaxInt64/int64(time.Millisecond):
		return FormatDuration(time.Duration(n) * time.Millisecond)
	case strings.HasSuffix(key, ".bytes") && n >= 1024:
		return FormatBytes(n)
	}
	return ""
}
