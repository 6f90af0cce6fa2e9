package config

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/node/configs"
)

// runningVariable is set by the Helm chart's hook. It names a directory with the config files of the running pods,
// which those beside the validated file are to replace. It is no flag, so that the hook can also run older images.
const runningVariable = "QUORATE_RUNNING_CONFIGS"

// keepSecurityVariable is set by the hook too. Unless it is true, the next files may change TLS and logins.
const keepSecurityVariable = "QUORATE_KEEP_SECURITY"

// fewestNodes is the size below which a cluster does not shrink.
const fewestNodes = 3

const walDir = "wal.dir"

// outlines holds the clusters, listeners, backends and commit log directories of some config files, by file name.
type outlines map[string]*configs.Config

// readOutlines reads a directory without validating its files. Those that are running may be for another version, or
// name secrets that the new pods do not mount.
func readOutlines(dir string) (outlines, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	all := outlines{}
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".yaml" {
			continue
		}
		var file struct {
			Cluster struct {
				ID, Advertise string
				Join          bool
				TLS           configs.PeerTLS
			}
			Listeners []configs.Listener
			Consensus consensusOutline
			Kafka     struct {
				WALDir string `yaml:"wal.dir"`
			}
		}
		text, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err == nil {
			err = yaml.Unmarshal(text, &file)
		}
		if err != nil {
			return nil, fmt.Errorf("read %s in %s: %w", e.Name(), dir, err)
		}
		all[e.Name()] = &configs.Config{
			Cluster:   configs.Cluster{ID: file.Cluster.ID, Advertise: file.Cluster.Advertise, Join: file.Cluster.Join, TLS: file.Cluster.TLS},
			Listeners: file.Listeners,
			Consensus: file.Consensus.section(),
			Kafka:     configs.Kafka{walDir: file.Kafka.WALDir},
		}
	}
	return all, nil
}

// lackCertificates reports whether a listener's certificate does not exist.
func (all outlines) lackCertificates() bool {
	for _, c := range all {
		for _, l := range c.Listeners {
			if l.TLS.Enabled() && isMissing(l.TLS.Cert) {
				return true
			}
		}
	}
	return false
}

// checkChange returns why a running cluster would not survive the next files, although each may be valid.
func checkChange(running, next outlines, keepSecurity bool) error {
	if len(running) == 0 {
		return nil
	}
	if len(next) < min(len(running), max(fewestNodes, len(running)-1)) {
		return fmt.Errorf("going from %d nodes to %d could lose the majority, or all replicas of a partition: remove one node at a time, and keep three", len(running), len(next))
	}
	for _, name := range slices.Sorted(maps.Keys(next)) {
		switch from, to := running[name], next[name]; {
		case from == nil && !to.Cluster.Join:
			return fmt.Errorf("%s would found a cluster beside the running one: set founders to the number of nodes that the cluster began with", strings.TrimSuffix(name, ".yaml"))
		case from == nil:
		case from.Cluster.ID != to.Cluster.ID:
			return fmt.Errorf("the data belongs to the cluster %s, so no node would start as one of %s: keep cluster/id", from.Cluster.ID, to.Cluster.ID)
		case from.Cluster.Advertise != to.Cluster.Advertise:
			return fmt.Errorf("the other nodes know %s, which would become %s: keep clusterDomain", from.Cluster.Advertise, to.Cluster.Advertise)
		case from.Kafka[walDir] != to.Kafka[walDir] && to.Kafka[walDir] != "" && !canCreate(to.Kafka[walDir]):
			return fmt.Errorf("no node could write to %s: set kafka/wal.dir to a directory in one of extraVolumeMounts", to.Kafka[walDir])
		case keepSecurity && len(lostSecrets(from, to)) > 0:
			return fmt.Errorf("the running cluster would lose %s: keep tls.secret and auth.secret", strings.Join(lostSecrets(from, to), " and "))
		case keepSecurity && to.Cluster.TLS.Enabled() && !from.Cluster.TLS.Enabled():
			return errors.New("the running cluster has no TLS, and nodes with and without it cannot talk: leave tls.secret empty")
		}
	}
	return nil
}

// lostSecrets returns the guards that would be lost and that have a secret in the chart's values.
func lostSecrets(from, to *configs.Config) []string {
	return slices.DeleteFunc(to.Lacks(from.Guards()), func(g string) bool { return g != configs.GuardTLS && g != configs.GuardAuth })
}

// canCreate reports whether this process may write to a directory or, if it is missing, to its nearest parent.
func canCreate(dir string) bool {
	err := unix.Access(dir, unix.W_OK)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return canCreate(parent)
	}
	return err == nil
}

// rollbackNote accompanies every refusal, because the hook cannot tell a rollback from an upgrade. Helm leaves a
// release pending when the hook of a rollback fails.
const rollbackNote = `note: after a refused rollback, Helm allows no upgrade until you roll back to the revision that "helm history" shows as deployed`

// validateRollout checks file and those beside it as replacements for the files in runningDir.
func validateRollout(cmd *cobra.Command, file, runningDir string) error {
	err := checkRollout(cmd, file, runningDir)
	if err != nil {
		fmt.Fprintln(cmd.ErrOrStderr(), rollbackNote)
	}
	return err
}

func checkRollout(cmd *cobra.Command, file, runningDir string) error {
	running, runningErr := readOutlines(runningDir)
	next, nextErr := readOutlines(filepath.Dir(file))
	if err := errors.Join(runningErr, nextErr); err != nil {
		return err
	}
	if len(running) == 0 && next.lackCertificates() { // Argo CD runs the hook before it creates anything else
		fmt.Fprintln(cmd.OutOrStdout(), "nothing was checked: no cluster runs yet, and its certificates do not exist yet")
		return nil
	}
	env := cli.SettingsEnvironment()
	if err := checkChange(running, next, os.Getenv(keepSecurityVariable) == "true"); err != nil {
		return cli.Exit(cli.ExitUsage, err)
	}
	for _, name := range slices.Sorted(maps.Keys(next)) {
		cfg, err := configs.Load(configs.Source{Path: filepath.Join(filepath.Dir(file), name), Env: env, Flags: cmd.Flags()})
		if err != nil {
			return cli.Exit(cli.ExitUsage, err)
		}
		if _, err := os.Stat(cfg.FirstUser.PasswordFile); err != nil && cfg.FirstUser.Name != "" && len(running) > 0 {
			return cli.Exit(cli.ExitUsage, fmt.Errorf("auth.secret must name a secret with the key password: %w", err))
		}
		if from := running[name]; from != nil {
			if err := checkSwitch(from, &cfg); err != nil {
				return cli.Exit(cli.ExitUsage, err)
			}
		}
	}
	return validate(cmd, file)
}
