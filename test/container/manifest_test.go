//go:build integration && linux

package container

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/test/must"
)

const (
	chart = repository + "/configs/helm/quorate"
	// The release and its namespace.
	release, releaseNamespace = "events", "shop"
	kubernetesVersion         = "1.35.0"
)

// object holds the parts of Kubernetes objects that the tests read.
type object struct {
	Kind     string
	Metadata struct {
		Name, Namespace string
		Annotations     map[string]string
	}
	Data map[string]string
	Spec struct {
		// A service.
		ClusterIP, ExternalTrafficPolicy string
		LoadBalancerSourceRanges         []string
		Selector                         map[string]any
		Ports                            []struct {
			NodePort   int
			TargetPort string
		}
		// A StatefulSet.
		Replicas             int
		UpdateStrategy       struct{ Type string }
		ServiceName          string
		Template             podTemplate
		VolumeClaimTemplates []struct {
			APIVersion, Kind string
			Metadata         struct{ Name string }
		}
		// A PrometheusRule.
		Groups []any
	}
}

type podTemplate struct {
	Metadata struct{ Labels, Annotations map[string]string }
	Spec     struct {
		SecurityContext struct {
			RunAsUser, RunAsGroup, FSGroup int
			FSGroupChangePolicy            string
		}
		Containers [1]struct {
			Command, Args []string
			Env           []struct {
				Name, Value string
				ValueFrom   struct{ FieldRef struct{ FieldPath string } }
			}
			Ports []struct {
				Name          string
				ContainerPort int
			}
			LivenessProbe, ReadinessProbe struct {
				HTTPGet struct{ Path, Port, Scheme string }
			}
			Lifecycle struct {
				PreStop struct{ Exec struct{ Command []string } }
			}
			VolumeMounts []struct{ Name, MountPath string }
		}
		Volumes []struct {
			Name              string
			EmptyDir          *struct{}
			ConfigMap, Secret struct {
				Name, SecretName string
				Optional         bool
			}
		}
	}
}

// template returns the output of helm template for values in YAML.
func template(values string, flags ...string) (string, error) {
	cmd := exec.Command("helm", "template", release, chart, "-n", releaseNamespace, "--kube-version", kubernetesVersion, "-f", "-")
	cmd.Args, cmd.Stdin = append(cmd.Args, flags...), strings.NewReader(values)
	return output(cmd)
}

func objectsIn(t *testing.T, manifest string) (all []object) {
	t.Helper()
	for in := yaml.NewDecoder(strings.NewReader(manifest)); ; {
		var tree any
		err := in.Decode(&tree)
		if errors.Is(err, io.EOF) {
			return all
		}
		must.NoError(t, err)
		text, err := json.Marshal(tree) // whose decoder matches names in any case
		must.NoError(t, err)
		var o object
		must.NoError(t, json.Unmarshal(text, &o))
		all = append(all, o)
	}
}

func ofKind(all []object, kind string) []object {
	return slices.DeleteFunc(slices.Clone(all), func(o object) bool { return o.Kind != kind })
}

// pods does for the chart's objects what Kubernetes would, short of scheduling and network policies.
type pods struct {
	t       *testing.T
	network *network
	// files holds the directory of each ConfigMap and secret.
	files map[string]string
	// volumes holds the directory of each claim.
	volumes map[string]string

	set      object
	services []object
	all      []*container
}

func newPods(t *testing.T) *pods {
	theImage(t)
	need(t, "the chart", "helm")
	return &pods{t: t, network: newNetwork(t), files: map[string]string{}, volumes: map[string]string{}}
}

// mount replaces the files of a ConfigMap or a secret. Like a kubelet, it swaps one symbolic link for all of them.
func (p *pods) mount(name string, files map[string]string) {
	t := p.t
	if p.files[name] == "" {
		p.files[name] = publicDir(t)
	}
	dir := p.files[name]
	fresh, err := os.MkdirTemp(dir, "..version")
	must.NoError(t, errors.Join(err, os.Chmod(fresh, 0o755)))
	for file, content := range files {
		write(t, filepath.Join(fresh, file), content)
		if err := os.Symlink("..data/"+file, filepath.Join(dir, file)); !errors.Is(err, os.ErrExist) {
			must.NoError(t, err)
		}
	}
	must.NoError(t, os.Symlink(filepath.Base(fresh), dir+"/..new"))
	must.NoError(t, os.Rename(dir+"/..new", dir+"/..data"))
	run(t, "find", dir, "-xtype", "l", "-delete") // the files that are gone
}

// upgrade renders the chart and applies it.
func (p *pods) upgrade(values string) (replaced int) {
	p.t.Helper()
	manifest, err := template(values)
	must.NoError(p.t, err)
	return p.apply(manifest)
}

// mountConfigs applies the ConfigMaps that belong to the hook, or the others.
func (p *pods) mountConfigs(objects []object, ofHook bool) {
	for _, o := range ofKind(objects, "ConfigMap") {
		if (o.Metadata.Annotations["helm.sh/hook"] != "") == ofHook {
			p.mount(o.Metadata.Name, o.Data)
		}
	}
}

// runHook runs the job that precedes an upgrade. Its error has the job's log.
func (p *pods) runHook(objects []object) error {
	p.mountConfigs(objects, true)
	job := ofKind(objects, "Job")[0]
	c := p.network.container(p.t, job.Metadata.Name)
	p.launch(c, job.Spec.Template, nil, map[string]string{})
	defer p.network.detach(p.t, c.address)
	if c.wait() != 0 {
		return errors.New(c.log())
	}
	return nil
}

// apply runs the hook, starts and stops pods, and then replaces the others if their template has changed. It returns how
// many it replaced.
func (p *pods) apply(manifest string) (replaced int) {
	t := p.t
	t.Helper()
	objects, old := objectsIn(t, manifest), p.set
	p.set, p.services = ofKind(objects, "StatefulSet")[0], ofKind(objects, "Service")
	running := min(len(p.all), p.set.Spec.Replicas)
	if running > 0 && fmt.Sprint(old.Spec.Selector) != fmt.Sprint(p.set.Spec.Selector) {
		t.Fatalf("Kubernetes would refuse to change the selector %v to %v", old.Spec.Selector, p.set.Spec.Selector)
	}
	if running > 0 {
		must.NoError(t, p.runHook(objects))
	}
	p.mountConfigs(objects, false)
	for ; len(p.all) > running; p.all = p.all[:len(p.all)-1] {
		p.delete(len(p.all) - 1)
	}
	for i := running; i < p.set.Spec.Replicas; i++ {
		p.all = append(p.all, p.start(i))
		p.publish(p.all[i])
	}
	for _, c := range p.all[running:] {
		p.awaitReady(c)
	}
	// After maintenance, a rolling update stalls at the idle pods, which are not ready.
	manual := p.set.Spec.UpdateStrategy.Type == "OnDelete" || old.Spec.UpdateStrategy.Type == "OnDelete"
	if manual || fmt.Sprint(old.Spec.Template) == fmt.Sprint(p.set.Spec.Template) {
		return 0
	}
	for i := running - 1; i >= 0; i-- {
		p.delete(i)
		p.all[i] = p.start(i)
		p.awaitReady(p.all[i])
	}
	return running
}

func (p *pods) delete(index int) {
	p.t.Helper()
	_, err := p.all[index].exec(p.set.Spec.Template.Spec.Containers[0].Lifecycle.PreStop.Exec.Command...)
	must.NoError(p.t, err)
	stop(p.all[index])
}

// selects reports whether a service leads to a pod.
func (p *pods) selects(service object, pod string) bool {
	labels := maps.Clone(p.set.Spec.Template.Metadata.Labels)
	labels["statefulset.kubernetes.io/pod-name"] = pod
	for label, value := range service.Spec.Selector {
		if labels[label] != value {
			return false
		}
	}
	return true
}

func (p *pods) start(index int) *container {
	domain := "." + p.set.Metadata.Namespace + ".svc.cluster.local"
	name := fmt.Sprintf("%s-%d", p.set.Metadata.Name, index)
	c := p.network.container(p.t, name)
	for _, s := range p.services {
		if p.selects(s, name) {
			c.names = append(c.names, s.Metadata.Name+domain)
			if s.Spec.ClusterIP == "None" && s.Metadata.Name == p.set.Spec.ServiceName {
				c.names = append(c.names, name+"."+s.Metadata.Name+domain)
			}
		}
	}
	fields := map[string]string{"metadata.name": name, "metadata.labels['topology.kubernetes.io/zone']": fmt.Sprintf("zone-%d", index%3)}
	p.launch(c, p.set.Spec.Template, fields, map[string]string{p.set.Spec.VolumeClaimTemplates[0].Metadata.Name: p.claim(name)})
	return c
}

// launch starts a container as a pod. fields are those of the downward API, and sources the directories of its claims.
func (p *pods) launch(c *container, pod podTemplate, fields, sources map[string]string) {
	spec := pod.Spec
	c.entrypoint = spec.Containers[0].Command
	var references []string
	for _, v := range spec.Containers[0].Env {
		value := strings.NewReplacer(references...).Replace(v.Value) + fields[v.ValueFrom.FieldRef.FieldPath]
		c.env, references = append(c.env, v.Name+"="+value), append(references, "$("+v.Name+")", value)
	}
	for _, arg := range spec.Containers[0].Args {
		c.args = append(c.args, strings.NewReplacer(references...).Replace(arg))
	}
	for _, v := range spec.Volumes {
		sources[v.Name] = p.files[v.ConfigMap.Name+v.Secret.SecretName]
		if sources[v.Name] == "" && (v.EmptyDir != nil || v.ConfigMap.Optional || v.Secret.Optional) {
			sources[v.Name] = publicDir(p.t)
		}
	}
	for _, m := range spec.Containers[0].VolumeMounts {
		if c.volumes[m.MountPath] = sources[m.Name]; sources[m.Name] == "" {
			p.t.Fatalf("the volume %s has no source", m.Name)
		}
	}
	ids := spec.SecurityContext
	c.user = map[string]any{"uid": ids.RunAsUser, "gid": ids.RunAsGroup, "additionalGids": []int{ids.FSGroup}}
	c.start()
}

// claim returns a pod's volume, opened to its fsGroup as by a kubelet. A new one is like a fresh file system.
func (p *pods) claim(pod string) string {
	if p.volumes[pod] == "" {
		p.volumes[pod] = p.t.TempDir()
		must.NoError(p.t, os.Mkdir(filepath.Join(p.volumes[pod], "lost+found"), 0o700))
	}
	dir, ids := p.volumes[pod], p.set.Spec.Template.Spec.SecurityContext
	var top syscall.Stat_t
	must.NoError(p.t, syscall.Stat(dir, &top))
	if ids.FSGroupChangePolicy != "OnRootMismatch" || int(top.Gid) != ids.FSGroup {
		shell(p.t, dir, fmt.Sprintf("chgrp -R %d . && chmod -R g+rwX . && find . -type d -exec chmod g+s {} +", ids.FSGroup))
	}
	return dir
}

func (p *pods) port(name string) int {
	for _, port := range p.set.Spec.Template.Spec.Containers[0].Ports {
		if port.Name == name {
			return port.ContainerPort
		}
	}
	p.t.Fatalf("the container has no port %q", name)
	return 0
}

// publish opens a pod's node ports on the host.
func (p *pods) publish(c *container) {
	for _, s := range p.services {
		if port := s.Spec.Ports[0]; port.NodePort != 0 && p.selects(s, c.names[0]) {
			p.network.publish(p.t, port.NodePort, c.names[0], p.port(port.TargetPort))
		}
	}
}

func (p *pods) awaitReady(c *container) {
	p.t.Helper()
	spec := p.set.Spec.Template.Spec.Containers[0]
	for _, probe := range []struct{ Path, Port, Scheme string }{spec.LivenessProbe.HTTPGet, spec.ReadinessProbe.HTTPGet} {
		eventually(p.t, probe.Path+" of "+c.names[0], func() error {
			c.mustRun()
			_, err := p.network.get(fmt.Sprintf("%s://%s:%d%s", strings.ToLower(probe.Scheme), c.address, p.port(probe.Port), probe.Path))
			return err
		})
	}
}
