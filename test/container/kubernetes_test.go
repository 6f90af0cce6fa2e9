//go:build integration && linux

package container

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

const (
	machineName, machineZone = "machine", "zone-a"
	containerdSocket         = "containerd.sock"
	// localRegistry begins the names of the images that a test gives to containerd. No such host exists.
	localRegistry = "images.test"
	// spareVolumes is the number of claims that one test can make.
	spareVolumes = 8
)

// kubernetes is a real Kubernetes of one machine, in a network with no way out. Its namespace default enforces the
// Pod Security Standard "restricted". The test stands in for the name server and the service proxy. Nothing enforces
// network policies or resource limits.
//
// Its tests do not run in parallel, because one cluster can keep two cores busy.
type kubernetes struct {
	*machine
	network *network
	// state holds the files of containerd and the kubelet, and the volumes.
	state string
}

// newKubernetes starts a Kubernetes that has the image $REGISTRY/quorate:v1.2.3. Commands run beside a copy of the chart.
func newKubernetes(t *testing.T) *kubernetes {
	t.Helper()
	dir := t.TempDir()
	must.NoError(t, os.CopyFS(dir+"/configs/helm/quorate", os.DirFS(chart)))
	return newKubernetesIn(t, dir)
}

// newKubernetesIn is like newKubernetes, for a directory that has the chart.
func newKubernetesIn(t *testing.T, dir string) *kubernetes {
	t.Helper()
	theImage(t)
	need(t, "the chart on Kubernetes", "helm", "kubectl", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "containerd", "ctr")
	if cgroupRoot() == "" {
		t.Skip("SKIPPED, and so not tested: the chart on Kubernetes (missing version 2 of the cgroups)")
	}
	k := &kubernetes{network: newNetwork(t), state: shortDir(t)}
	k.machine = &machine{t: t, dir: dir, host: k.network.host, limit: lab.Slack * time.Minute, env: []string{"GOPROXY=off", "REGISTRY=" + localRegistry}}
	// The one machine must have room for every pod.
	k.run(`sed -i 's/requests: {cpu: 500m, memory: 1Gi}/requests: {cpu: 100m, memory: 128Mi}/; s/^shareMachines: false/shareMachines: true/' configs/helm/quorate/values.yaml`)

	k.withAPIServer()
	const common = " --kubeconfig $KUBECONFIG --leader-elect=false --secure-port 0"
	k.serve("kube-scheduler"+common, "true")
	k.serve("kube-controller-manager"+common+" --controllers '*,-serviceaccount-token-controller' --node-monitor-grace-period 10m --flex-volume-plugin-dir "+k.state+"/volume-plugins", "true")
	k.startMachine()
	k.followEndpoints()
	k.addImage("pause", "umoci config --image $IMAGE --config.entrypoint sleep --config.cmd infinity")
	k.ctr("images tag " + localRegistry + "/quorate:image " + localRegistry + "/quorate:v1.2.3") // the unchanged image has come along
	k.addVolumes()
	k.run("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")
	k.await("kubectl get serviceaccount default && kubectl get configmap kube-root-ca.crt && kubectl wait --for=condition=Ready --timeout 0 node/" + machineName)
	t.Cleanup(k.explainFailure)
	return k
}

// shortDir returns a temporary directory whose name leaves room for sockets.
func shortDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "kube") //nolint:usetesting // t.TempDir has the test's name in it
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, os.RemoveAll(dir)) })
	return dir
}

// startMachine runs containerd and a kubelet until the test ends; see kubelet_test.go.
func (k *kubernetes) startMachine() {
	t := k.t
	containerd, err := exec.LookPath("containerd")
	must.NoError(t, err)
	fill := strings.NewReplacer("$STATE", k.state, "$SOCKET", k.state+"/"+containerdSocket, "$PAUSE", localRegistry+"/quorate:pause",
		"$CNI", filepath.Join(containerd, "../../lib/cni"), "$BRIDGE", bridge, "$GATEWAY", gateway.String(), "$SUBNET", netip.PrefixFrom(gateway, 24).Masked().String())
	for _, name := range []string{"containerd.toml", "kubelet.yaml", "pods.conflist"} {
		write(t, filepath.Join(k.state, name), fill.Replace(read(t, "testdata/kubernetes/"+name)))
	}
	var complaints strings.Builder
	keeper := inRole(keeperName)
	keeper.Dir, keeper.Env, keeper.Stderr = k.state, append(os.Environ(), k.env...), &complaints
	keeper.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // out of reach of a signal to the test's group
	lifeline, err := keeper.StdinPipe()
	must.NoError(t, err)
	must.NoError(t, k.host.Do(keeper.Start))
	t.Cleanup(func() {
		lifeline.Close()
		if err := keeper.Wait(); err != nil {
			t.Errorf("the machine: %v: %s", err, &complaints)
		}
		if t.Failed() {
			logs, _ := k.try("cd " + k.state + " && tail -n 5 containerd.log kubelet.log")
			t.Log(logs)
		}
	})
	k.await("test -S " + k.state + "/" + containerdSocket)
}

func (k *kubernetes) ctr(command string) {
	k.t.Helper()
	k.run("ctr --namespace k8s.io --address " + k.state + "/" + containerdSocket + " " + command)
}

// addImage gives containerd the image $REGISTRY/quorate:TAG. It is the product's, changed by a script that knows it as $IMAGE.
func (k *kubernetes) addImage(tag, script string) {
	k.t.Helper()
	dir := k.t.TempDir()
	must.NoError(k.t, os.CopyFS(dir, os.DirFS(shared+"/layout")))
	k.run(fmt.Sprintf("umoci tag --image %s:image %s\nIMAGE=%[1]s:%[2]s\n%s", dir, tag, script))
	k.ctr("images import --base-name " + localRegistry + "/quorate <(tar -C " + dir + " -c .)")
}

// addVolumes offers volumes that are like fresh file systems. None is used twice.
func (k *kubernetes) addVolumes() {
	var all strings.Builder
	for i := range spareVolumes {
		name := fmt.Sprint("volume-", i)
		must.NoError(k.t, os.MkdirAll(filepath.Join(k.state, name, "lost+found"), 0o700))
		all.WriteString(strings.NewReplacer("$NAME", name, "$STATE", k.state).Replace(read(k.t, "testdata/kubernetes/volume.yaml")))
	}
	write(k.t, k.state+"/volumes.yaml", all.String())
	k.run("kubectl create -f " + k.state + "/volumes.yaml")
}

// endpointSlice holds the parts of that object which give pods their names.
type endpointSlice struct {
	Metadata struct {
		Name, Namespace string
		Labels          map[string]string
	}
	Endpoints []struct {
		Addresses  []netip.Addr
		Hostname   string
		Conditions struct{ Ready bool }
	}
}

// followEndpoints keeps the network's names up to date until the test ends. Without a service proxy, the name of
// every service leads straight to its ready pods.
func (k *kubernetes) followEndpoints() {
	watch := k.command("exec kubectl get endpointslices --watch --output-watch-events -o json")
	watch.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	events, err := watch.StdoutPipe()
	must.NoError(k.t, err)
	must.NoError(k.t, k.host.Do(watch.Start))
	ended := make(chan error, 1)
	k.t.Cleanup(func() {
		if len(ended) > 0 {
			k.t.Errorf("the watch of the endpoints has ended early: %v", <-ended)
		}
		watch.Process.Kill()
		watch.Wait()
	})
	go func() {
		known := map[string]endpointSlice{}
		for in := json.NewDecoder(events); ; {
			var event struct {
				Type   string
				Object endpointSlice
			}
			if err := in.Decode(&event); err != nil {
				ended <- err
				return
			}
			known[event.Object.Metadata.Name] = event.Object
			if event.Type == "DELETED" {
				delete(known, event.Object.Metadata.Name)
			}
			k.network.setNames(namesIn(known))
		}
	}()
}

func namesIn(known map[string]endpointSlice) map[netip.Addr][]string {
	names := map[netip.Addr][]string{}
	for _, s := range known {
		service := s.Metadata.Labels["kubernetes.io/service-name"] + "." + s.Metadata.Namespace + ".svc.cluster.local"
		for _, e := range s.Endpoints {
			if !e.Conditions.Ready {
				continue
			}
			address := e.Addresses[0]
			names[address] = append(names[address], service)
			if e.Hostname != "" {
				names[address] = append(names[address], e.Hostname+"."+service)
			}
		}
	}
	return names
}

// publishNodePorts opens the services' node ports on the machine's loopback.
func (k *kubernetes) publishNodePorts() {
	k.t.Helper()
	var services struct{ Items []object }
	must.NoError(k.t, json.Unmarshal([]byte(k.run("kubectl get services --field-selector spec.type=NodePort -o json")), &services))
	for _, s := range services.Items {
		var target int
		_, err := fmt.Sscan(k.run("kubectl get endpointslices -o jsonpath={.items[0].ports[0].port} -l kubernetes.io/service-name="+s.Metadata.Name), &target)
		must.NoError(k.t, err)
		k.network.publish(k.t, s.Spec.Ports[0].NodePort, s.Metadata.Name+".default.svc.cluster.local", target)
	}
}

// explainFailure logs what an operator would look at.
func (k *kubernetes) explainFailure() {
	if !k.t.Failed() {
		return
	}
	out, err := k.try(`kubectl get pods,pvc -o wide; kubectl get events --sort-by .lastTimestamp | tail -n 25
		for pod in $(kubectl get pods -o name); do echo "the log of $pod:"; kubectl logs --tail 25 $pod 2>&1 || true; done`)
	k.t.Log(out, err)
}
