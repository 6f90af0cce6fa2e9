package auth

import (
	"encoding/hex"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

var (
	looksLikeSubject = regexp.MustCompile(`(?i)(^|[,/+= ])(CN|C|L|ST|STREET|O|OU|UID|DC)\s*=\s*[^=\s]`)
	// subjectAttribute matches a type, its value and the separator that follows.
	subjectAttribute = regexp.MustCompile(`^\s*([\w.]+)\s*=\s*(?:"([^"]*)"|((?:\\.|[^\\,+;])*?))\s*([,+]|$)`)
	subjectEscape    = regexp.MustCompile(`\\([0-9A-Fa-f]{2}|.)`)
	encodedAttribute = regexp.MustCompile(`^\d+(\.\d+)+=#[0-9a-f]+$`)
)

// CheckUser returns an error if a user name looks like a certificate's subject, but a client with
// that certificate would have another name. Tools print subjects in many ways, and names are
// compared byte by byte.
func (rules Rules) CheckUser(name string) error {
	if !looksLikeSubject.MatchString(name) {
		return nil
	}
	subject, ok := respell(name)
	if !ok {
		return fmt.Errorf(`user name %q is not a subject in the form of RFC 2253, such as CN=name,O=Acme\, Inc, `+
			"in which attributes other than CN, OU, O, STREET, L, ST, C, DC and UID are written as OID=#hex", name)
	}
	user, _ := rules.user(subject) // if no rule matches, the name may be the result of one
	changesCase := slices.ContainsFunc(rules, func(r rule) bool { return r.letterCase != "" })
	switch {
	case user == name, changesCase && name != subject && strings.EqualFold(user, name):
		return nil
	case user != subject:
		return fmt.Errorf("ssl.principal.mapping.rules turns the subject %q into the user %q", name, user)
	}
	return fmt.Errorf("the subject %q must be written as %s, in the order that openssl x509 -subject -nameopt RFC2253 prints", name, subject)
}

// respell writes a subject as distinguishedName does, and reports whether it could be parsed.
func respell(name string) (string, bool) {
	var subject strings.Builder
	known := slices.Collect(maps.Values(keywords))
	for rest := name; rest != ""; {
		m := subjectAttribute.FindStringSubmatch(rest)
		if m == nil {
			return "", false
		}
		rest = rest[len(m[0]):]
		keyword, value := strings.ToUpper(m[1]), m[2]+m[3]
		switch encoded := strings.ToLower(keyword + "=" + value); {
		case slices.Contains(known, keyword):
			subject.WriteString(keyword + "=" + needsEscape.ReplaceAllString(subjectEscape.ReplaceAllStringFunc(value, unescape), `\$0`))
		case encodedAttribute.MatchString(encoded):
			subject.WriteString(encoded)
		default:
			return "", false
		}
		if rest != "" {
			subject.WriteString(m[4])
		}
	}
	return subject.String(), true
}

// unescape decodes a match of subjectEscape.
func unescape(escaped string) string {
	if b, err := hex.DecodeString(escaped[1:]); err == nil {
		return string(b)
	}
	return escaped[1:]
}
