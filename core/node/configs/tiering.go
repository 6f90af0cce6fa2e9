package configs

import (
	"path/filepath"

	"github.com/quorate/quorate/core/storage/objectstore"
)

// Tiering is the object store of tiered topics.
type Tiering struct {
	URL                 string `koanf:"url" kind:"text" doc:"s3://BUCKET/PREFIX, or file:///DIR for a directory that all nodes share; empty: there is no store."`
	Endpoint            string `koanf:"endpoint" kind:"text" doc:"Address of an S3-compatible service, such as https://s3.example.com; empty: AWS_ENDPOINT_URL, or else Amazon S3."`
	Region              string `koanf:"region" kind:"text" doc:"The bucket's region; empty: AWS_REGION, or else the service is asked."`
	VirtualHosted       bool   `koanf:"virtual_hosted" kind:"bool" doc:"Puts the bucket into the host name instead of the path, for a service that requires it."`
	CA                  string `koanf:"ca" kind:"file" doc:"PEM file of the authorities that sign the service's certificate; empty: the system's."`
	CredentialsFile     string `koanf:"credentials_file" kind:"file" doc:"File with aws_access_key_id and aws_secret_access_key; empty: the keys or the web identity in the AWS_ variables."`
	InstanceCredentials bool   `koanf:"instance_credentials" kind:"bool" doc:"Allows asking the metadata service of EC2, ECS or EKS for credentials, if there are no others."`
}

func (l *loader) checkTiering(c *Config) {
	t := c.Tiering
	if t == (Tiering{}) || l.tainted("tiering") {
		return
	}
	switch at, err := objectstore.ParseURL(t.URL); {
	case t.URL == "":
		l.wrong("tiering/url", "is empty, but the store has other settings")
	case err != nil:
		l.wrong("tiering/url", "%v", err)
	case at.Dir != "" && t != Tiering{URL: t.URL}:
		l.wrong("tiering/url", "names a directory, but the other keys of tiering are for s3://")
	case at.Dir != "" && (contains(c.Node.DataDir, at.Dir) || contains(at.Dir, c.Node.DataDir)):
		l.wrong("tiering/url", "overlaps node/data_dir; use a directory of its own")
	}
	if _, err := objectstore.ParseEndpoint(t.Endpoint); t.Endpoint != "" && err != nil {
		l.wrong("tiering/endpoint", "%v", err)
	}
}

// contains reports whether path is dir, or lies below it.
func contains(dir, path string) bool {
	dir, dirErr := filepath.Abs(dir)
	path, pathErr := filepath.Abs(path)
	relative, err := filepath.Rel(dir, path)
	return dirErr == nil && pathErr == nil && err == nil && filepath.IsLocal(relative)
}
