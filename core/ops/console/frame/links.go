package frame

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/acl"
)

// Link is an entry of the navigation, a crumb, a tab or a button. Like every URL in the console, its URL is relative
// to the console's root.
type Link struct {
	Text, URL string
	Class     string // of a button: primary or danger
	// Needs, if it is set, hides an entry of the navigation or a tab from people who may not do that to On.
	Needs acl.Operation
	On    acl.Resource
}

// Path returns the URL with these segments, which may be any names.
func Path(segments ...any) string {
	parts := make([]string, len(segments))
	for i, s := range segments {
		parts[i] = Segment(fmt.Sprint(s))
	}
	return cmp.Or(strings.Join(parts, "/"), "./")
}

// Segment encodes a name for a path or a form, by writing unusual bytes as ~XX. Percent-encoding is not enough:
// browsers resolve %2E%2E, and proxies decode %2F.
func Segment(name string) string {
	switch name {
	case "":
		return "~"
	case ".", "..":
		return strings.Repeat("~2e", len(name))
	}
	var out strings.Builder
	for _, b := range []byte(name) {
		if 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z' || '0' <= b && b <= '9' || b == '.' || b == '_' || b == '-' {
			out.WriteByte(b)
		} else {
			fmt.Fprintf(&out, "~%02x", b)
		}
	}
	return out.String()
}

// ParseSegment reverses Segment. It leaves everything else as it is, so a name may also be typed into an address.
func ParseSegment(segment string) string {
	if segment == "~" {
		return ""
	}
	name := make([]byte, 0, len(segment))
	for i := 0; i < len(segment); i++ {
		if segment[i] == '~' && i+2 < len(segment) {
			if decoded, err := hex.AppendDecode(name, []byte(segment[i+1:i+3])); err == nil {
				name, i = decoded, i+2
				continue
			}
		}
		name = append(name, segment[i])
	}
	return string(name)
}

// Query returns a URL with changed parameters, given as pairs of name and value. An empty value removes its parameter.
func Query(address string, pairs ...any) string {
	path, query, _ := strings.Cut(address, "?")
	values, _ := url.ParseQuery(query) // malformed parameters are dropped
	for pair := range slices.Chunk(pairs, 2) {
		name, value := fmt.Sprint(pair[0]), fmt.Sprint(pair[1])
		values.Del(name)
		if value != "" {
			values.Set(name, value)
		}
	}
	if len(values) == 0 {
		return path
	}
	return path + "?" + values.Encode()
}

// Self returns the URL of this page, with changed parameters as in Query.
func (r *Request) Self(pairs ...any) string {
	return Query(r.path()+"?"+r.HTTP.URL.RawQuery, slices.Concat([]any{noticeParameter, ""}, r.times.pinned, pairs)...)
}

// path returns the URL of this page without its parameters.
func (r *Request) path() string {
	page := url.URL{Path: strings.TrimLeft(r.HTTP.URL.Path, "/"), RawPath: strings.TrimLeft(r.HTTP.URL.RawPath, "/")}
	return cmp.Or(page.String(), "./")
}

// root returns the console's root, relative to this page. The console never needs to know a proxy's prefix.
func (r *Request) root() string {
	return strings.Repeat("../", max(0, strings.Count(r.HTTP.URL.EscapedPath(), "/")-1))
}

// Redirect sends the browser to another page.
func (r *Request) Redirect(address string) error {
	r.redirect(address)
	return nil
}

// redirect does not use http.Redirect, which would make the address absolute.
func (r *Request) redirect(address string) {
	r.w.Header().Set("Location", cmp.Or(r.root(), "./")+strings.TrimPrefix(address, "./"))
	r.w.WriteHeader(http.StatusSeeOther)
}

// slashQuery asks the root for slash.js. At /kafka, without the final slash, a URL that is only a query is the one
// kind of relative URL that stays below the prefix.
const slashQuery = "slash.js"

func cleanPrefix(prefix string) string {
	return strings.TrimSuffix("/"+strings.Trim(strings.TrimSpace(prefix), "/"), "/")
}

// CheckPrefix reports why a text cannot be Config.PathPrefix. Slashes at its ends are optional.
func CheckPrefix(prefix string) error {
	if prefix = cleanPrefix(prefix); prefix == "" {
		return nil
	}
	if !regexp.MustCompile(`^(/[\w~-][\w.~-]*)+$`).MatchString(prefix) {
		return fmt.Errorf("%q is not a path such as /kafka or /tools/kafka", prefix)
	}
	return nil
}

// withoutPrefix returns the request as a proxy that removes the prefix would have sent it.
func (c *Console) withoutPrefix(r *http.Request) *http.Request {
	rest, ok := strings.CutPrefix(r.URL.Path, c.prefix)
	if c.prefix == "" || !ok || rest != "" && rest[0] != '/' {
		return r
	}
	inner, address := *r, *r.URL
	address.Path, address.RawPath = cmp.Or(rest, "/"), strings.TrimPrefix(address.RawPath, c.prefix)
	inner.URL = &address
	return &inner
}
