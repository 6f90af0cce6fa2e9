package auth

import (
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Rules map the subject of a client certificate to a user (ssl.principal.mapping.rules,
// KIP-371). The first rule that matches decides. Without rules, the user is the subject.
type Rules []rule

type rule struct {
	pattern     *regexp.Regexp // nil for DEFAULT
	replacement string
	letterCase  string // "L" for lower case, "U" for upper case
}

var (
	ruleSyntax = regexp.MustCompile(`^(?:DEFAULT|RULE:((?:\\.|[^\\/])+)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,\s*|$)`)
	// javaSyntax matches the escapes and group references of a replacement.
	javaSyntax = regexp.MustCompile(`\\.|\$\d`)
)

// ParseRules parses a comma-separated list of DEFAULT and RULE:pattern/replacement/[LU].
func ParseRules(text string) (Rules, error) {
	var rules Rules
	for rest := strings.TrimSpace(text); rest != ""; {
		m := ruleSyntax.FindStringSubmatch(rest)
		if m == nil {
			return nil, fmt.Errorf("%q is neither DEFAULT nor RULE:pattern/replacement/ with an optional L or U", rest)
		}
		rest = rest[len(m[0]):]
		r := rule{replacement: javaSyntax.ReplaceAllStringFunc(m[2], goSyntax), letterCase: m[3]}
		if m[1] != "" {
			var err error
			if r.pattern, err = regexp.Compile("^(?:" + m[1] + ")$"); err != nil {
				return nil, fmt.Errorf("rule %d: %w", len(rules)+1, err)
			}
		}
		rules = append(rules, r)
	}
	return rules, nil
}

// goSyntax translates a match of javaSyntax. Go would read $1_a as a group named "1_a".
func goSyntax(java string) string {
	if java[0] == '$' {
		return "${" + java[1:] + "}"
	}
	return strings.ReplaceAll(java[1:], "$", "$$")
}

// Identify returns the user of a certificate that TLS has verified.
func (rules Rules) Identify(cert *x509.Certificate) (Identity, error) {
	subject, err := distinguishedName(cert.RawSubject)
	if err != nil {
		return Identity{}, err
	}
	user, ok := rules.user(subject)
	if !ok {
		return Identity{}, fmt.Errorf("no rule in ssl.principal.mapping.rules matches the certificate of %q", subject)
	}
	return Identity{User: user}, nil
}

// A Mapping returns the rules that apply at present. The nil Mapping has none.
type Mapping func() Rules

// Identify is Rules.Identify.
func (m Mapping) Identify(cert *x509.Certificate) (Identity, error) {
	if m == nil {
		return Rules(nil).Identify(cert)
	}
	return m().Identify(cert)
}

// user maps a subject to a user, and reports whether a rule applies.
func (rules Rules) user(subject string) (string, bool) {
	for _, r := range rules {
		if r.pattern == nil {
			return subject, true
		}
		if r.pattern.MatchString(subject) {
			return r.apply(subject), true
		}
	}
	return subject, len(rules) == 0
}

func (r rule) apply(subject string) string {
	user := r.pattern.ReplaceAllString(subject, r.replacement)
	switch r.letterCase {
	case "L":
		return strings.ToLower(user)
	case "U":
		return strings.ToUpper(user)
	}
	return user
}

// attributeSET is one part of a subject. Package asn1 decodes it as a SET because of the name's suffix.
type attributeSET []struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// keywords are the attribute types that RFC 2253 has names for.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
}

var needsEscape = regexp.MustCompile(`[,=+<>#;"\\]|^ | $`)

// distinguishedName formats a subject as Java does, so that ACLs and rules carry over from
// Kafka. pkix.Name.String would reorder the attributes, and knows neither DC nor UID.
func distinguishedName(der []byte) (string, error) {
	var sets []attributeSET
	if _, err := asn1.Unmarshal(der, &sets); err != nil {
		return "", fmt.Errorf("parse the certificate's subject: %w", err)
	}
	var parts []string
	for _, set := range slices.Backward(sets) {
		var pairs []string
		for _, a := range set {
			var text string
			_, err := asn1.Unmarshal(a.Value.FullBytes, &text)
			if keyword := keywords[a.Type.String()]; keyword != "" && err == nil {
				pairs = append(pairs, keyword+"="+needsEscape.ReplaceAllString(text, `\$0`))
			} else {
				pairs = append(pairs, fmt.Sprintf("%s=#%x", a.Type, a.Value.FullBytes))
			}
		}
		parts = append(parts, strings.Join(pairs, "+"))
	}
	return strings.Join(parts, ","), nil
}
