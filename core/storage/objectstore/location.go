package objectstore

import (
	"errors"
	"net/url"
	"path"
	"strings"
)

// Location says where a store is: in a directory, or below a prefix in a bucket.
type Location struct {
	Dir    string
	Bucket string
	Prefix string // empty, or ends in a slash
}

// ParseURL reads s3://BUCKET/PREFIX or file:///DIR. Its errors do not repeat the text, which may hold a secret.
func ParseURL(text string) (Location, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Opaque != "" || u.Scheme != "s3" && u.Scheme != "file":
		return Location{}, errors.New("use s3://BUCKET/PREFIX or file:///DIR")
	case u.User != nil || strings.ContainsAny(text, "?#"):
		return Location{}, errors.New("takes no credentials or options; they have keys of their own")
	case u.Scheme == "file" && (u.Host != "" || !path.IsAbs(u.Path) || path.Clean(u.Path) == "/"):
		return Location{}, errors.New("needs three slashes and the full path of a directory, as in file:///mnt/records")
	case u.Scheme == "file":
		return Location{Dir: path.Clean(u.Path)}, nil
	case u.Host == "" || strings.Contains(u.Host, ":"):
		return Location{}, errors.New("needs the bucket's name after s3://; the address of the service belongs in tiering/endpoint")
	}
	l := Location{Bucket: u.Host}
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		l.Prefix = prefix + "/"
	}
	return l, CheckFolder(l.Prefix)
}

// ParseEndpoint reads the address of an S3-compatible service.
func ParseEndpoint(text string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimSuffix(text, "/"))
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || *u != (url.URL{Scheme: u.Scheme, Host: u.Host}) {
		return nil, errors.New("use https://HOST or http://HOST, with a port if needed, but without a bucket or credentials")
	}
	return u, nil
}
