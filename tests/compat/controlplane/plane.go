package controlplane

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

// plane is a running control plane, with its store, its simulated nodes and the observer.
type plane struct {
	t      *testing.T
	logDir string

	authority *peers.Authority
	cluster   *peers.Cluster
	seats     []peers.Seat

	api             *apiServer
	controllers     []*daemon
	kwok            *daemon
	observerAddress string

	nodes  int
	ledger *ledger
}

// clusterStatus is the state of the cluster according to the observer's informers.
type clusterStatus struct {
	ReadyNodes          int
	FailedNodes         int           // nodes that have ceased to be Ready at least once
	StartedPods         int           // pods that have reached the phase Running, in total
	CompleteDeployments int           // Deployments without a rollout in progress
	OldestRollout       time.Duration // age of the oldest rollout in progress
}

// buildPath returns a path in the directory of the programs, the logs and the results.
func buildPath(names ...string) string {
	return filepath.Join(peers.SourceRoot(), "build", "control-plane", filepath.Join(names...))
}

// program returns the path of a file that programs/build has created.
func program(name string) string { return buildPath("bin", name) }

// startPlane starts an empty cluster on three etcd members. It replaces the contents of `logDir`.
func startPlane(t *testing.T, logDir string, apiServerFlags ...string) *plane {
	peers.Must(t, os.RemoveAll(logDir))
	peers.Must(t, os.MkdirAll(logDir, 0o755))
	p := &plane{t: t, logDir: logDir, authority: peers.NewAuthority(t), ledger: newLedger()}
	etcd := peers.EtcdProgram
	// The flags are those that kubeadm sets.
	p.cluster = peers.StartClusterAt(t, p.authority.Site, []peers.Program{etcd, etcd, etcd},
		"--snapshot-count=10000", "--watch-progress-notify-interval=5s")
	p.seats = peers.Seats(t, p.cluster.Members...)
	t.Cleanup(p.saveMemberLogs)
	// With the default interval, the first compaction would come after the end of a run.
	p.api = p.startAPIServer("kube-apiserver",
		append([]string{"--etcd-compaction-interval=1m"}, apiServerFlags...)...)
	p.startControllers()
	p.startKwok()
	p.observerAddress = peers.FreeAddr(t)
	p.startDaemon("observer", t.TempDir(), program("observer"), p.api.kubeconfig, p.observerAddress)
	peers.Eventually(t, func() string { return describe(p.observe("/status", &clusterStatus{})) })
	return p
}

func (p *plane) startControllers() {
	dir := p.t.TempDir()
	start := func(name string, flags ...string) {
		// The default rate limits would cap the churn before the host does.
		command := append([]string{peers.KubernetesTool(p.t, name), "--kubeconfig=" + p.api.kubeconfig,
			"--secure-port=0", "--leader-elect", "--kube-api-qps=1000", "--kube-api-burst=1000"}, flags...)
		p.controllers = append(p.controllers, p.startDaemon(name, dir, command...))
	}
	start("kube-controller-manager", "--flex-volume-plugin-dir="+dir)
	start("kube-scheduler")
}

func (p *plane) startKwok() {
	// A lease of 40 s is renewed every 10 s, as by a kubelet.
	command := []string{program("kwok"), "--kubeconfig=" + p.api.kubeconfig, "--manage-all-nodes",
		"--node-lease-duration-seconds=40", "--node-ip=127.0.0.1", "--cidr=10.128.0.1/9"}
	stages, err := filepath.Glob(program("stages/*.yaml"))
	peers.Must(p.t, err)
	for _, stage := range stages {
		command = append(command, "--config="+stage)
	}
	p.kwok = p.startDaemon("kwok", p.t.TempDir(), command...)
}

func (p *plane) saveMemberLogs() {
	for _, member := range p.cluster.Members {
		peers.Must(p.t, os.WriteFile(filepath.Join(p.logDir, member.Name+".log"), member.WholeLog(), 0o644))
	}
}

// stopControllers stops all programs that write, except for the API server.
func (p *plane) stopControllers() {
	p.kwok.stop()
	for _, controller := range p.controllers {
		controller.stop()
	}
}

func (p *plane) lostLeaderships() int {
	lost := 0
	for _, controller := range p.controllers {
		lost += int(controller.lostLeaderships.Load())
	}
	return lost
}

func (p *plane) observe(path string, into any) error {
	client := http.Client{Timeout: peers.CallTimeout}
	response, err := client.Get("http://" + p.observerAddress + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return json.NewDecoder(response.Body).Decode(into)
}

func (p *plane) status() clusterStatus {
	var status clusterStatus
	peers.Must(p.t, p.observe("/status", &status))
	return status
}

// await returns an error if the cluster does not reach a status within two minutes.
func (p *plane) await(what string, reached func(clusterStatus) bool) error {
	polls := time.NewTicker(100 * time.Millisecond)
	defer polls.Stop()
	for deadline := time.Now().Add(2 * time.Minute); ; <-polls.C {
		if status := p.status(); reached(status) {
			return nil
		} else if time.Now().After(deadline) {
			return fmt.Errorf("timed out waiting for %s: %+v", what, status)
		}
	}
}

// hold leaves the cluster in its state for one phase of the schedule, while the load continues.
func hold(phase time.Duration) { <-time.After(phase) }

// describe converts an error for peers.Eventually.
func describe(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
