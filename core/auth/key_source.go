package auth

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"

	"github.com/go-jose/go-jose/v4"
)

const (
	maxKeySetBytes = 1 << 20
	maxRedirects   = 5
)

// keySource is the location of a JSON web key set: a file or a URL.
type keySource struct{ file, url string }

// CheckKeysURL validates the location of a key set. It reads a file, but
// does not contact a server.
func CheckKeysURL(text string) error {
	source, err := parseKeysURL(text)
	if err == nil && source.file != "" {
		_, err = source.load(context.Background())
	}
	return err
}

func parseKeysURL(text string) (keySource, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil || text == "":
	case u.User != nil:
		return keySource{}, errors.New("must not contain a user or password: DescribeConfigs shows it to clients")
	case u.Scheme == "":
		return keySource{file: text}, nil
	case u.Scheme == "file" && (u.Host == "" || u.Host == "localhost") && u.Opaque+u.Path != "":
		return keySource{file: cmp.Or(u.Opaque, u.Path)}, nil
	case tamperProof(u):
		return keySource{url: text}, nil
	}
	return keySource{}, errors.New("must be a path, a file:///path URL, an https URL, or an http URL on loopback")
}

// tamperProof reports whether keys from u cannot be replaced in transit.
func tamperProof(u *url.URL) bool {
	host := u.Hostname()
	return u.Scheme == "https" && host != "" || u.Scheme == "http" && (host == "localhost" || net.ParseIP(host).IsLoopback())
}

// load returns the public signing keys. It skips other keys, as RFC 7517 section 5 recommends.
func (s keySource) load(ctx context.Context) ([]jose.JSONWebKey, error) {
	body, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	content, err := readText(body, maxKeySetBytes)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", cmp.Or(s.file, s.url), err)
	}
	var set struct{ Keys []json.RawMessage }
	if json.Unmarshal(content, &set) != nil || set.Keys == nil {
		return nil, fmt.Errorf(`%s is not a JSON web key set, {"keys": [...]}`, cmp.Or(s.file, s.url))
	}
	var keys []jose.JSONWebKey
	for _, raw := range set.Keys {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(raw) != nil || key.Use == "enc" {
			continue
		}
		if public := key.Public(); public.Valid() {
			keys = append(keys, public)
		}
	}
	return keys, nil
}

func (s keySource) open(ctx context.Context) (io.ReadCloser, error) {
	if s.file != "" {
		return os.Open(s.file)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url, nil)
	if err != nil {
		return nil, err
	}
	req.Close = true
	client := http.Client{CheckRedirect: func(next *http.Request, via []*http.Request) error {
		if len(via) > maxRedirects || next.URL.Scheme != "https" && next.URL.Scheme != req.URL.Scheme || !tamperProof(next.URL) {
			return errors.New("redirected too often, or to a URL without TLS")
		}
		return nil
	}}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		resp.Body.Close()
		return nil, fmt.Errorf("%s returned %s", s.url, resp.Status)
	}
	return resp.Body, nil
}
