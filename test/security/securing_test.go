//go:build integration

package security

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/examples"
	"github.com/quorate/quorate/test/must"
)

const securing = "Securing a running cluster"

// site is three machines, each with a loopback address of its own that stands for kafka1 to kafka3.
type site struct {
	*testing.T
	dir, network string
	files        [3]section
	nodes        [3]*exec.Cmd
}

func (s *site) host(i int) string { return fmt.Sprintf("%s.%d", s.network, i+1) }
func (s *site) etc(i int) string  { return fmt.Sprintf("%s/etc-%d", s.dir, i+1) }

// local translates the page's hosts and directories for one machine.
func (s *site) local(i int, text string) string {
	return strings.NewReplacer("kafka1", s.host(0), "kafka2", s.host(1), "kafka3", s.host(2), "/etc/quorate", s.etc(i)).Replace(text)
}

func (s *site) shell(script string) (string, error) {
	cmd := exec.CommandContext(step(s.T), "bash", "-ec", s.local(0, script))
	cmd.Dir, cmd.Env = s.dir, append(os.Environ(), "PATH="+s.dir+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// await repeats a script until its output matches.
func (s *site) await(script, pattern string) {
	s.Helper()
	must.NoError(s.T, lab.Await(step(s.T), script, func(context.Context) (bool, string) {
		out, err := s.shell(script)
		return err == nil && regexp.MustCompile(pattern).MatchString(out), out
	}))
}

// save validates a node's file with the page's wildcard addresses, and writes it with the machine's own.
func (s *site) save(i int) {
	s.Helper()
	content, err := yaml.Marshal(s.files[i])
	must.NoError(s.T, err)
	must.NoError(s.T, os.WriteFile(s.etc(i)+"/wide.yaml", content, 0o600))
	run(s.T, "", binary, "config", "validate", s.etc(i)+"/wide.yaml")
	must.NoError(s.T, os.WriteFile(s.etc(i)+"/quorate.yaml", []byte(strings.ReplaceAll(string(content), "0.0.0.0", s.host(i))), 0o600))
}

func (s *site) start(i int) {
	log, err := os.OpenFile(s.etc(i)+"/log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must.NoError(s.T, err)
	defer log.Close()
	s.nodes[i] = exec.CommandContext(s.Context(), binary, "serve", "--config", s.etc(i)+"/quorate.yaml")
	s.nodes[i].Stderr = log
	s.nodes[i].Cancel = func() error { return s.nodes[i].Process.Signal(os.Interrupt) }
	must.NoError(s.T, s.nodes[i].Start())
}

func (s *site) stop(nodes ...int) {
	for _, i := range nodes {
		must.NoError(s.T, s.nodes[i].Process.Signal(os.Interrupt))
	}
	for _, i := range nodes {
		must.NoError(s.T, s.nodes[i].Wait())
	}
}

// openSite starts a cluster without any security, and writes a record.
func openSite(t *testing.T, backend string) *site {
	s := &site{T: t, dir: t.TempDir(), network: fmt.Sprintf("127.%d.%d", 1+rand.N(250), rand.N(250))}
	must.NoError(t, os.Symlink(binary, s.dir+"/quorate"))
	for i := range s.files {
		must.NoError(t, os.Mkdir(s.etc(i), 0o700))
		s.files[i] = section{
			"node":      section{"id": i + 1, "data_dir": s.etc(i) + "/data"},
			"listeners": []any{section{"name": "clients", "bind": "0.0.0.0:9092", "advertise": s.host(i) + ":9092", "allow_plaintext": true}},
			"cluster":   section{"bind": "0.0.0.0:7001", "insecure_peers": true, "peers": map[int]string{1: s.host(0) + ":7001", 2: s.host(1) + ":7001", 3: s.host(2) + ":7001"}},
			"consensus": section{"backend": backend},
			"admin":     section{"bind": "0.0.0.0:9644", "allow_plaintext": true},
		}
		s.save(i)
		s.start(i)
	}
	t.Cleanup(func() {
		for i, n := range s.nodes {
			n.Wait()
			if t.Failed() {
				t.Log(read(t, s.etc(i)+"/log"))
			}
		}
	})
	s.await("quorate cluster health -b kafka1:9092 --wait && quorate topic create orders --if-not-exists -b kafka1:9092", "healthy")
	s.await("quorate produce orders hello -b kafka1:9092", "produced")
	return s
}

// The section's steps keep the records, and end with a cluster that strangers cannot use.
//
//test:gate /etcd-raft
//test:long /hashicorp-raft
func TestSecuringARunningCluster(t *testing.T) {
	_, text, _ := strings.Cut(read(t, "../../docs/security.md"), "\n## "+securing+"\n")
	blocks := examples.Blocks("docs/security.md", text)
	additions := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(text)
	if len(blocks) != 3 || additions == nil {
		t.Fatalf("got %d blocks of commands, want 3 and a config file", len(blocks))
	}
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			s := openSite(t, backend)
			s.await(blocks[0].Script, "created user admin")
			for i := range s.files {
				s.addSecurity(i, additions[1])
			}
			s.await("quorate cluster health -b kafka1:9092", "changes that wait for a restart: admin/")
			s.stop(0, 1, 2)
			for i := range s.files {
				s.start(i)
			}
			s.await(blocks[1].Script, `same-authorization +warning`)
			s.await("quorate consume orders -o start -e -b kafka1:9092", "hello")

			const login = "export QUORATE_PROFILE=secure/admin/profile.yaml QUORATE_BOOTSTRAP=kafka1:9093,kafka2:9093\n"
			for i, file := range s.files {
				file["listeners"] = file["listeners"].([]any)[1:]
				kafka := file["kafka"].(section)
				kafka["super.users"] = strings.TrimSuffix(kafka["super.users"].(string), ";User:ANONYMOUS")
				s.save(i)
				s.stop(i)
				s.start(i)
				s.await(login+"quorate cluster health --wait", "healthy")
			}
			for _, rule := range []string{"same-authorization", "settings-agreed", "config-reloaded"} {
				s.await(login+blocks[2].Script, rule+" +ok")
			}
			s.await(login+"quorate consume orders -o start -e; quorate consensus status", "(?s)hello.*leader-ready")
			s.checkClosed()
		})
	}
}

// addSecurity copies a node's certificates, and merges the page's settings into its file.
func (s *site) addSecurity(i int, additions string) {
	for _, name := range []string{"ca.pem", "listener-ca.pem", "node.pem", "node.key"} {
		content := read(s.T, fmt.Sprintf("%s/secure/node-%d/%s", s.dir, i+1, name))
		must.NoError(s.T, os.WriteFile(filepath.Join(s.etc(i), name), []byte(content), 0o600))
	}
	var added section
	must.NoError(s.T, yaml.Unmarshal([]byte(s.local(i, strings.ReplaceAll(additions, "kafka1", s.host(i)))), &added))
	cluster := s.files[i]["cluster"].(section)
	delete(cluster, "insecure_peers")
	maps.Copy(cluster, added["cluster"].(section))
	added["cluster"] = cluster
	maps.Copy(s.files[i], added)
	s.save(i)
}

func (s *site) checkClosed() {
	for i := range s.files {
		d := manualCluster{dir: s.dir, host: s.host(i)}
		for _, port := range []int{9093, clusterPort, pluginPort} {
			d.checkStrangerIsTurnedAway(s.T, d.address(port))
		}
		if out, err := s.shell("quorate consensus status --tls-ca secure/admin/ca.pem --admin " + d.address(adminPort)); err == nil {
			s.Errorf("the admin port needs no login:\n%s", out)
		}
	}
}

func (d manualCluster) checkStrangerIsTurnedAway(t *testing.T, address string) {
	askMetadata(t, address, nil)
	askMetadata(t, address, d.anonymous(t))
}
