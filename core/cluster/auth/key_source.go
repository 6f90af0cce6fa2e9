package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"

	"github.com/quorate/quorate/core/parse"
)

const (
	maxKeySetBytes = 1 << 20
	maxRedirects   = 5
)

// keySource is the location of a JSON web key set: a file or a URL.
type keySource struct{ file, url string }

// CheckKeysURL validates the location of a key set, and returns a warning for each signing key that
// cannot be used. It reads a file, but does not contact a server.
func CheckKeysURL(text string) (warnings []string, err error) {
	source, err := parseKeysURL(text)
	if err != nil || source.file == "" {
		return nil, err
	}
	published, err := source.load(context.Background())
	for _, k := range published.skipped {
		if k.reason != forEncryption {
			warnings = append(warnings, fmt.Sprintf("%s: key %d (%.64q) is skipped: %s", source.file, k.position, k.id, k.reason))
		}
	}
	return warnings, err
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

func (s keySource) load(ctx context.Context) (publishedKeys, error) {
	body, err := s.open(ctx)
	if err != nil {
		return publishedKeys{}, err
	}
	defer body.Close()
	content, err := parse.ReadText(body, maxKeySetBytes)
	if err != nil {
		return publishedKeys{}, fmt.Errorf("read %s: %w", cmp.Or(s.file, s.url), err)
	}
	published, err := parseKeySet(content)
	if err != nil {
		return published, fmt.Errorf("%s %w", cmp.Or(s.file, s.url), err)
	}
	return published, nil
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
