package schemas

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/parse"
)

// Config says where a schema registry is.
type Config struct {
	URL            string // http or https, and optionally a path
	User, Password string // for basic authentication, if User is set
	TLS            *tls.Config
}

// client speaks the REST API of Confluent's registry. Its errors are shown to people who may not know the registry's
// address or login, so they quote neither those nor a response.
type client struct {
	base           string
	user, password string
	http           *http.Client
}

func newClient(cfg Config) (*client, error) {
	e, err := parse.URL(cfg.URL)
	secure := e.WantsTLS()
	switch {
	case e.Login != "" || strings.Contains(cfg.URL, "@"):
		return nil, errors.New("the address must not have a user or a password; set them separately")
	case err != nil || !e.IsHTTP() || e.Host == "" || strings.ContainsAny(e.Path, "?#"):
		return nil, fmt.Errorf("%q is not an address such as https://registry.example.com:8081", cfg.URL)
	case !secure && cfg.TLS != nil:
		return nil, errors.New("certificates are set, but the address does not begin with https://")
	case !secure && cfg.User != "" && e.Host != "localhost" && !net.ParseIP(e.Host).IsLoopback():
		return nil, errors.New("the password would not be encrypted; use an address that begins with https://")
	}
	return &client{
		base: strings.ToLower(e.Scheme) + "://" + e.String() + e.Path, user: cfg.User, password: cfg.Password,
		// It uses no proxy and follows no redirect, so it reaches only the configured address.
		http: &http.Client{
			Transport:     &http.Transport{TLSClientConfig: cfg.TLS, MaxResponseHeaderBytes: 64 << 10, IdleConnTimeout: loadTimeout},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}, nil
}

// document is a schema as a registry returns it.
type document struct {
	Type       string      `json:"schemaType"` // empty for Avro
	Text       string      `json:"schema"`
	References []reference `json:"references"`
}

type reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

var (
	errUnknown    = errors.New("the registry does not have it")
	errSchemaSize = errors.New("with its references, it has more than 1 MiB")
)

func (c *client) byID(ctx context.Context, id ID) (document, error) {
	if id.Number == 0 {
		return c.get(ctx, "/schemas/guids/"+id.String())
	}
	return c.get(ctx, "/schemas/ids/"+id.String())
}

// referenced includes versions that were soft-deleted, since old records still need them.
func (c *client) referenced(ctx context.Context, r reference) (document, error) {
	// A proxy may decode the slashes of a subject, and then resolve its dots.
	parts := strings.FieldsFunc(r.Subject, func(r rune) bool { return r == '/' || r == '\\' || r == ';' })
	if len(parts) == 0 || len(r.Subject) > 1<<10 || slices.Contains(parts, "..") || slices.Contains(parts, ".") {
		return document{}, errors.New("its subject is not valid")
	}
	return c.get(ctx, fmt.Sprintf("/subjects/%s/versions/%d?deleted=true", url.PathEscape(r.Subject), r.Version))
}

func (c *client) get(ctx context.Context, path string) (d document, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base+path, nil)
	if err != nil {
		return d, unreachable(err)
	}
	req.Header.Set("Accept", "application/vnd.schemaregistry.v1+json, application/json")
	if c.user != "" {
		req.SetBasicAuth(c.user, c.password)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return d, unreachable(err)
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
	case http.StatusNotFound:
		return d, errUnknown
	case http.StatusUnauthorized, http.StatusForbidden:
		return d, fmt.Errorf("the registry refuses access (status %d); check the user and the password that are set for it", resp.StatusCode)
	default:
		return d, fmt.Errorf("the registry answers with status %d", resp.StatusCode)
	}
	const limit = 2 * maxSchemaBytes // quotes are escaped
	body, err := io.ReadAll(io.LimitReader(resp.Body, limit+1))
	switch {
	case err != nil:
		return d, unreachable(err)
	case len(body) > limit:
		return d, errSchemaSize
	case json.Unmarshal(body, &d) != nil || d.Text == "":
		return d, errors.New("the answer is not a schema; check that the address is that of a registry")
	}
	return d, nil
}

func unreachable(err error) error {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return errors.New("the registry's certificate is not trusted; check its name, its dates and the authority that is set for it")
	}
	if wrapper, ok := errors.AsType[*url.Error](err); ok {
		err = wrapper.Err
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err
	}
	return fmt.Errorf("the registry cannot be reached: %s", clienterror.Reason(err))
}

// source is the text of a schema, or of one of its references.
type source struct {
	name, text string // name is empty for the schema itself
}

func (s source) explain(err error) error {
	if s.name == "" {
		return err
	}
	return fmt.Errorf("its reference %.100q: %w", s.name, err)
}

// gathering follows the references of one schema.
type gathering struct {
	client  *client
	seen    map[reference]bool
	sources []source // each after those that it refers to
	bytes   int
}

// add ends at a cycle, since it follows each reference once. The compiler then reports it.
func (g *gathering) add(ctx context.Context, name string, d document) error {
	if g.bytes += len(name) + len(d.Text); g.bytes > maxSchemaBytes {
		return errSchemaSize
	}
	for _, r := range d.References {
		if g.seen[r] {
			continue
		}
		if g.seen[r] = true; max(len(g.seen), len(d.References)) > maxReferences {
			return fmt.Errorf("it has more than %d references", maxReferences)
		}
		g.bytes += len(r.Subject)
		inner, err := g.client.referenced(ctx, r)
		if err != nil {
			return fmt.Errorf("its reference %.100q: %s", r.Name, err.Error()) // not errUnknown: the schema itself exists
		}
		if err := g.add(ctx, r.Name, inner); err != nil {
			return err
		}
	}
	g.sources = append(g.sources, source{name, d.Text})
	return nil
}
