// Package backup implements `quorate backup`.
package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/node"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/parse"
	"github.com/quorate/quorate/core/storage/missingmount"
	"github.com/quorate/quorate/core/storage/objectstore"
)

// NewCommand returns `quorate backup`.
func NewCommand() *cobra.Command {
	f := &flags{}
	cmd := cli.Parent(&cobra.Command{
		Use:   "backup",
		Short: "Back up a running cluster, and restore from the backup alone",
		Long: `Back up a running cluster, and restore from the backup alone.

LOCATION is a directory or s3://BUCKET/PREFIX. Only this command reaches it; the brokers need no
credentials for it. It holds the records and the users' keys unencrypted, so keep it secret.

create and restore need an administrator's login. The other commands need no cluster.
Every command can be interrupted and repeated.`,
	}, newCreate(f), newList(f), newVerify(f), newPrune(f), newDrop(f), newRestore(f))
	f.conn.Register(cmd)
	set := cmd.PersistentFlags()
	set.StringVar(&f.store.Endpoint, "s3-endpoint", "", "`URL` of an S3-compatible service (default: AWS_ENDPOINT_URL, or else Amazon S3)")
	set.StringVar(&f.store.Region, "s3-region", "", "the bucket's `region` (default: AWS_REGION, or else the service is asked)")
	set.StringVar(&f.store.CA, "s3-ca", "", "PEM `file` of the authorities that sign the service's certificate")
	set.StringVar(&f.store.CredentialsFile, "s3-credentials-file", "", "`file` with aws_access_key_id and aws_secret_access_key (default: the AWS_ variables)")
	set.BoolVar(&f.store.InstanceCredentials, "s3-instance-credentials", false, "allow asking the cloud's metadata service for credentials")
	set.BoolVar(&f.store.VirtualHosted, "s3-virtual-hosted", false, "put the bucket into the host name instead of the path")
	timeout := set.Lookup("timeout")
	f.conn.Timeout, timeout.DefValue = patience, patience.String()
	timeout.Usage = "how long a step may make no progress; unless given, transactions, replicas and disk space get " + longPatience.String()
	return cmd
}

const (
	patience     = 2 * time.Minute
	longPatience = 30 * time.Minute // twice the default of transaction.max.timeout.ms
	// leaderPatience outlasts an election, and a restart of the controller.
	leaderPatience = 25 * time.Second
)

// flags are those that all subcommands have.
type flags struct {
	conn  kafka.Connection
	store configs.Tiering
}

// isURL also matches mistyped URLs and the remote paths of scp, which must not become local directories.
var isURL = regexp.MustCompile(`^([\w.@+-]+:|(?i:s3)//)`)

// open opens a location. With mayCreate, it makes a missing directory.
func (f *flags) open(cmd *cobra.Command, text string, mayCreate bool) (*repository.Location, error) {
	if err := cli.RefuseEmptyFlags(cmd); err != nil {
		return nil, err
	}
	store, err := f.storeAt(text)
	if err != nil {
		return nil, cli.Usagef("LOCATION: %s", wording.Replace(strings.TrimPrefix(err.Error(), "tiering/url: ")))
	}
	if dir, ok := store.(objectstore.Dir); ok && mayCreate {
		if err := prepare(string(dir)); err != nil {
			return nil, err
		}
	}
	return repository.Open(cmd.Context(), store)
}

// prepare makes a missing directory, but not its parent, which may be a missing mount.
func prepare(dir string) error {
	if err := missingmount.System().CheckNew(dir); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w; create or mount its parent, and let this user write there", err)
	}
	return nil
}

func (f *flags) storeAt(text string) (objectstore.Store, error) {
	if isURL.MatchString(text) {
		f.store.URL = text
		return node.OpenStore(f.store)
	}
	if f.store.Endpoint != "" {
		return nil, errors.New("with --s3-endpoint, use s3://BUCKET/PREFIX")
	}
	dir, err := parse.Path(text)
	if err == nil && (dir == "" || dir == parse.Stream) {
		err = errors.New("name a directory or s3://BUCKET/PREFIX")
	}
	return objectstore.Dir(dir), err
}

// connect returns the cluster, whose Conn the caller must close.
func (f *flags) connect(cmd *cobra.Command, throttle cli.Rate) (*clusterclient.Cluster, error) {
	client, err := f.conn.NewClient(clusterclient.ClientOptions()...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), f.conn.Timeout)
	defer cancel()
	if err := f.conn.Ping(ctx, client); err != nil {
		client.Close()
		return nil, f.conn.Unreachable(err)
	}
	c := &clusterclient.Cluster{Conn: clusterclient.NewConn(client), Patience: f.conn.Timeout, LongPatience: longPatience, Meter: &clusterclient.Meter{BytesPerSecond: throttle.Bytes}}
	if cmd.Flags().Changed("timeout") {
		c.LongPatience = f.conn.Timeout
	} else {
		c.LeaderPatience = leaderPatience
	}
	return c, nil
}
