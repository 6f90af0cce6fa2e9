// Package s3 is the objectstore.Store for Amazon S3 and the services that are compatible with it.
//
// It uses only the requests that all of them have: whole and multipart uploads with Content-MD5, ranged reads,
// ListObjectsV2, and the deletion of single objects. Only core/node imports it, so that the other packages build without
// the client library.
package s3

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
	"github.com/quorate/quorate/core/storage/objectstore"
)

// Config describes a store.
type Config struct {
	Bucket string
	Prefix string // empty, or ends in a slash
	// Endpoint is the URL of the service. The default comes from the environment, or else is Amazon's.
	Endpoint string
	// Region defaults to that of the environment. If there is none, the service is asked.
	Region string
	// VirtualHosted puts the bucket into the host name. Otherwise the library does so only for the services that it knows.
	VirtualHosted bool
	// Authorities verify the service's certificate; nil: the system's.
	Authorities *x509.CertPool
	// CredentialsFile has the format of ~/.aws/credentials.
	CredentialsFile string
	// InstanceCredentials allows asking the cloud's metadata service, if there are no other credentials.
	InstanceCredentials bool
	// Getenv returns the AWS_ variables. It is required.
	Getenv func(name string) string
}

// Store keeps objects below a prefix of a bucket.
type Store struct {
	client         *minio.Core
	bucket, prefix string
	keySource      string // for errors
}

// attempts is low because callers retry, and should learn of a failure soon. It spares them the repetition of a whole
// upload when one part fails.
const attempts = 3

// New returns a store. It sends no request.
func New(cfg Config) (*Store, error) {
	if err := s3utils.CheckValidBucketName(cfg.Bucket); err != nil {
		return nil, fmt.Errorf("bucket %q: %w", cfg.Bucket, err)
	}
	cfg.Region = cmp.Or(cfg.Region, cfg.Getenv("AWS_REGION"), cfg.Getenv("AWS_DEFAULT_REGION"))
	endpoint, err := objectstore.ParseEndpoint(cmp.Or(cfg.Endpoint, cfg.Getenv("AWS_ENDPOINT_URL_S3"), cfg.Getenv("AWS_ENDPOINT_URL"), "https://s3.amazonaws.com"))
	if err != nil {
		return nil, fmt.Errorf("endpoint: %w", err)
	}
	transport, err := minio.DefaultTransport(true)
	if err != nil {
		return nil, err
	}
	transport.DialContext = dnsfallback.Limited(dialTimeout)
	transport.MaxIdleConnsPerHost = transport.MaxIdleConns
	transport.TLSClientConfig.RootCAs = cfg.Authorities
	return newAt(endpoint, transport, cfg)
}

// dialTimeout is the library's default.
const dialTimeout = 30 * time.Second

func newAt(endpoint *url.URL, transport http.RoundTripper, cfg Config) (*Store, error) {
	keys, source, err := chooseCredentials(endpoint, cfg)
	if err != nil {
		return nil, err
	}
	lookup := minio.BucketLookupAuto
	if cfg.VirtualHosted {
		lookup = minio.BucketLookupDNS
	}
	client, err := minio.NewCore(endpoint.Host, &minio.Options{
		Creds: keys, Secure: endpoint.Scheme == "https", Transport: transport, Region: cfg.Region, MaxRetries: attempts, BucketLookup: lookup,
	})
	if err != nil {
		return nil, fmt.Errorf("endpoint: %w", err)
	}
	// By default, the library replaces Amazon's endpoints by dual-stack ones, which can bypass a VPC endpoint.
	client.SetS3EnableDualstack(strings.Contains(endpoint.Host, ".dualstack.") || strings.EqualFold(cfg.Getenv("AWS_USE_DUALSTACK_ENDPOINT"), "true"))
	return &Store{client: client, bucket: cfg.Bucket, prefix: cfg.Prefix, keySource: source}, nil
}

// ReadAt implements objectstore.Store.
func (s *Store) ReadAt(ctx context.Context, name string, p []byte, offset int64) error {
	return s.explain(reading, name, s.readAt(ctx, name, p, offset))
}

func (s *Store) readAt(ctx context.Context, name string, p []byte, offset int64) error {
	if err := objectstore.CheckName(name); err != nil || len(p) == 0 {
		return err
	}
	var opts minio.GetObjectOptions
	if err := opts.SetRange(offset, offset+int64(len(p))-1); err != nil {
		return err
	}
	body, info, header, err := s.client.GetObject(ctx, s.bucket, s.prefix+name, opts)
	if err != nil {
		return err
	}
	defer body.Close()
	if info.Size >= 0 && info.Size < int64(len(p)) {
		return io.ErrUnexpectedEOF
	}
	if got := header.Get("Content-Range"); offset > 0 && !strings.HasPrefix(got, fmt.Sprintf("bytes %d-", offset)) {
		return fmt.Errorf("asked for the bytes from %d, but got the range %q; the service or a proxy ignores ranges", offset, got)
	}
	n, err := io.ReadFull(body, p)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // must not look like a short object
		return fmt.Errorf("the response ended after %d of %d bytes", n, len(p))
	}
	return err
}

// List implements objectstore.Store.
func (s *Store) List(ctx context.Context, folder string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		if err := s.list(ctx, folder, yield); err != nil {
			yield(objectstore.Object{}, s.explain(listing, folder, err))
		}
	}
}

func (s *Store) list(ctx context.Context, folder string, yield func(objectstore.Object, error) bool) error {
	if err := objectstore.CheckFolder(folder); err != nil {
		return err
	}
	for o := range s.client.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.prefix + folder, Recursive: true, FetchOwner: new(false)}) {
		if o.Err != nil {
			return o.Err
		}
		if !strings.HasPrefix(o.Key, s.prefix+folder) || strings.HasSuffix(o.Key, "/") { // some services list folders
			continue
		}
		if !yield(objectstore.Object{Name: o.Key[len(s.prefix):], Size: o.Size, Modified: o.LastModified, Archived: isArchive(o.StorageClass)}, nil) {
			return nil
		}
	}
	return ctx.Err() // the library ends a cancelled listing as if it were complete
}

// Delete implements objectstore.Store.
func (s *Store) Delete(ctx context.Context, name string) error {
	err := objectstore.CheckName(name)
	if err == nil {
		err = s.client.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{})
	}
	if codeOf(err) == "NoSuchKey" {
		return nil
	}
	return s.explain(deleting, name, err)
}
