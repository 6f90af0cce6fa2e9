package node

import (
	"fmt"
	"os"

	"github.com/quorate/quorate/core/cluster/auth/pemfile"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/objectstore/s3"
)

// OpenStore returns the configured object store, or nil if there is none. It reads files and the AWS_ variables, but
// sends no request.
func OpenStore(t configs.Tiering) (objectstore.Store, error) {
	if t.URL == "" {
		return nil, nil
	}
	at, err := objectstore.ParseURL(t.URL)
	if err != nil {
		return nil, fmt.Errorf("tiering/url: %w", err)
	}
	if at.Dir != "" {
		return objectstore.Dir(at.Dir), nil
	}
	cfg := s3.Config{
		Bucket: at.Bucket, Prefix: at.Prefix, Endpoint: t.Endpoint, Region: t.Region, VirtualHosted: t.VirtualHosted,
		CredentialsFile: t.CredentialsFile, InstanceCredentials: t.InstanceCredentials, Getenv: os.Getenv,
	}
	if t.CA != "" {
		ca, err := pemfile.Read(t.CA)
		if err == nil {
			cfg.Authorities, err = ca.Pool()
		}
		if err != nil {
			return nil, fmt.Errorf("tiering/ca: %w", err)
		}
	}
	store, err := s3.New(cfg)
	if err != nil {
		return nil, fmt.Errorf("object store: %w", err)
	}
	return store, nil
}
