// Package seaweed runs SeaweedFS as an S3 service for tests and benchmarks. It listens only on loopback, sends no
// telemetry, and inherits no environment. "test/install.sh seaweedfs:long" installs it.
package seaweed

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/storage/objectstore"
)

// The bucket and the keys that a server has. Both keys have the same secret.
const (
	Bucket      = "records"
	Key         = "writer"
	ReadOnlyKey = "reader"
	Secret      = "only-for-tests"
)

const (
	region     = "us-east-1"
	identities = `{"identities": [
{"name": "writer", "credentials": [{"accessKey": "` + Key + `", "secretKey": "` + Secret + `"}], "actions": ["Admin", "Read", "List", "Write"]},
{"name": "reader", "credentials": [{"accessKey": "` + ReadOnlyKey + `", "secretKey": "` + Secret + `"}], "actions": ["Read", "List"]}]}`
)

// services have two ports each.
var services = []string{"s3", "master", "volume", "filer"}

// Find returns the program, given the root of the repository.
func Find(repository string) (string, error) {
	for _, name := range []string{filepath.Join(repository, "bin/seaweedfs/bin/weed"), "weed"} {
		if path, err := exec.LookPath(name); err == nil {
			return filepath.Abs(path)
		}
	}
	return "", errors.New("SeaweedFS is missing; install it with: test/install.sh seaweedfs:long")
}

// Server is one process. Its methods must not run concurrently.
type Server struct {
	program, dir string
	ports        *ports.Set
	cmd          *exec.Cmd
}

// New prepares a server in an existing directory. The caller must close it.
func New(program, dir string) (*Server, error) {
	err := errors.Join(
		os.WriteFile(filepath.Join(dir, "identities.json"), []byte(identities), 0o600),
		WriteCredentials(filepath.Join(dir, "credentials"), Key, Secret))
	if err != nil {
		return nil, err
	}
	reserved, err := ports.Reserve(2 * len(services))
	return &Server{program: program, dir: dir, ports: reserved}, err
}

// WriteCredentials writes a file for tiering/credentials_file.
func WriteCredentials(path, key, secret string) error {
	return os.WriteFile(path, fmt.Appendf(nil, "aws_access_key_id=%s\naws_secret_access_key=%s\n", key, secret), 0o600)
}

func (s *Server) address() string { return fmt.Sprint("127.0.0.1:", s.ports.Numbers[0]) }

// Tiering returns the settings for a prefix of the bucket. They leave nothing to the environment or to defaults.
func (s *Server) Tiering(prefix string) configs.Tiering {
	return configs.Tiering{URL: "s3://" + Bucket + "/" + prefix, Endpoint: "http://" + s.address(), Region: region, CredentialsFile: filepath.Join(s.dir, "credentials")}
}

// Start starts the server, also after Kill, and waits until its bucket works.
func (s *Server) Start(ctx context.Context) error {
	args := strings.Fields(`-logtostderr=true server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.electionTimeout=1s
		-master.volumeSizeLimitMB=1024 -volume.max=100 -volume.preStopSeconds=0 -s3 -s3.config=identities.json -s3.port.iceberg=0`)
	for i, name := range services {
		args = append(args, fmt.Sprintf("-%s.port=%d", name, s.ports.Numbers[2*i]), fmt.Sprintf("-%s.port.grpc=%d", name, s.ports.Numbers[2*i+1]))
	}
	log, err := os.Create(filepath.Join(s.dir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(s.program, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = s.dir, log, log, endWithParent()
	cmd.Env = []string{"HOME=" + s.dir, "TMPDIR=" + s.dir, "AWS_EC2_METADATA_DISABLED=true"}
	if err := cmd.Start(); err != nil {
		return err
	}
	s.cmd = cmd
	err = lab.Await(ctx, "SeaweedFS", func(ctx context.Context) (bool, string) {
		err := s.check(ctx)
		return err == nil, fmt.Sprint(err)
	})
	if err != nil {
		text, readErr := os.ReadFile(log.Name())
		return fmt.Errorf("%w\n%s", errors.Join(err, readErr), text[max(0, len(text)-4096):])
	}
	return nil
}

func (s *Server) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	client, err := minio.New(s.address(), &minio.Options{Creds: credentials.NewStaticV4(Key, Secret, ""), Region: region, MaxRetries: 1})
	if err != nil {
		return err
	}
	exists, err := client.BucketExists(ctx, Bucket)
	if err == nil && !exists {
		err = client.MakeBucket(ctx, Bucket, minio.MakeBucketOptions{})
	}
	if err != nil {
		return err
	}
	store, err := node.OpenStore(s.Tiering("startup"))
	if err != nil {
		return err
	}
	return objectstore.Check(ctx, store)
}

// Kill ends the process, if it runs.
func (s *Server) Kill() error {
	if s.cmd == nil {
		return nil
	}
	err := s.cmd.Process.Kill()
	_ = s.cmd.Wait() // reports the signal
	s.cmd = nil
	for i, name := range services { // it puts these sockets into /tmp, whatever TMPDIR says
		os.Remove(fmt.Sprintf("/tmp/seaweedfs-%s-%d.sock", name, s.ports.Numbers[2*i]))
		os.Remove(fmt.Sprintf("/tmp/seaweedfs-%s-grpc-%d.sock", name, s.ports.Numbers[2*i+1]))
	}
	return err
}

// Close kills the server and releases its ports.
func (s *Server) Close() error { return errors.Join(s.Kill(), s.ports.Release()) }
