package accidents

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"kvorum/tests/compat/accidents/volumes"
	"kvorum/tests/compat/alerts"
	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/peers"
)

// subject is the server on which a procedure runs.
type subject string

const (
	// onEtcd is the control. If a procedure fails there, the test is wrong.
	onEtcd   subject = "etcd"
	onKvorum subject = "kvorum"
	// onImage is kvorum with the variables of its image for kubeadm.
	onImage subject = "image"
)

// procedure is a runbook for etcd. It begins with a healthy cluster, and must leave one.
type procedure struct {
	name        string
	size        int
	separateWAL bool
	flags       []string
	// from names the release of etcd that founds the cluster. By default, the subject does.
	from string
	// only lists the subjects, if the procedure does not apply to all.
	only []subject
	run  func(*procedureTrial)
}

// rareSnapshots keeps the members from taking a Raft snapshot during a trial.
var rareSnapshots = []string{"--snapshot-count=10000"}

// The procedures that wait longest come first.
var procedures = slices.Concat(memberProcedures, volumeProcedures, migrationProcedures, restoreProcedures,
	moveProcedures, monitoringProcedures)

func TestProcedures(t *testing.T) {
	rules, subjects := alerts.Load(t), []subject{onEtcd, onKvorum, onImage}
	runTrials(t, len(procedures)*len(subjects), func(number int) {
		p, s := procedures[number/len(subjects)%len(procedures)], subjects[number%len(subjects)]
		if p.only == nil || slices.Contains(p.only, s) {
			t.Run(fmt.Sprint(number, "_", p.name, "_", s), func(t *testing.T) { runProcedure(t, number, p, s, rules) })
		}
	})
}

// procedureTrial is one procedure on one subject.
type procedureTrial struct {
	*trial
	subject subject
	rules   alerts.Rules
	flags   []string
	hosts   []*member // Every member that the trial has created.
	// discarded holds the keys that the operator has given up by returning to a backup.
	discarded map[string]bool
}

// newProcedureTrial returns a trial that has no members yet.
func newProcedureTrial(t *testing.T, p procedure, s subject, rules alerts.Rules) *procedureTrial {
	return &procedureTrial{subject: s, rules: rules, flags: p.flags, discarded: map[string]bool{}, trial: &trial{
		T: t, shape: shape{separateWAL: p.separateWAL}, began: time.Now(), custody: custody{},
		network: netns.New(t, p.size+1), rootFS: volumes.New(t), clients: newClients(t, nil),
	}}
}

func runProcedure(t *testing.T, number int, p procedure, s subject, rules alerts.Rules) {
	pt := newProcedureTrial(t, p, s, rules)
	t.Cleanup(func() {
		if t.Failed() {
			pt.members, pt.size = pt.hosts, len(pt.hosts)
			pt.saveLogs("procedures", number)
		}
	})
	for range p.size {
		if m := pt.newHost(); p.from != "" {
			pt.installEtcd(p.from, m)
		}
	}
	pt.setMembers(pt.hosts...)
	pt.bringUp(pt.members...)
	pt.write(pt.members, snapshotCount+5)
	pt.clients.resume()

	pt.note("procedure: %s", p.name)
	p.run(pt)
	pt.note("completed")
	pt.expectData()
	if pt.runsKvorum() {
		pt.expectHealthy()
	}
	pt.expectNoAlert(pt.useCluster)

	pt.note("restarting")
	pt.kill(pt.members...)
	for _, m := range pt.members {
		if m.runsKvorum() {
			pt.expectOnlyDeclaredFiles(m)
		}
	}
	pt.bringUp(pt.members...)
	pt.expectData()
}

// newHost returns a member on an unused host, with the subject installed.
func (pt *procedureTrial) newHost() *member {
	m := pt.newMember(fmt.Sprint("m", len(pt.hosts)+1), pt.network.Hosts[len(pt.hosts)])
	m.mayFound = true // Most installations never change --initial-cluster-state.
	m.extraFlags = append([]string{"--metrics=extensive"}, pt.flags...)
	pt.installSubject(m)
	pt.hosts = append(pt.hosts, m)
	return m
}

// setMembers changes --initial-cluster and the endpoints of the clients, and leaves the clients paused.
func (pt *procedureTrial) setMembers(members ...*member) {
	pt.clients.pause()
	pt.members, pt.size = slices.Clone(members), len(members)
	pt.clients.members = pt.members
}

// tool returns one of etcd's programs. It cannot be built here, because the tests have no network.
func (pt *procedureTrial) tool(name string) string {
	if _, err := os.Stat(peers.ToolPath(name)); err != nil {
		peers.Missing(pt, name+", which ./dev compat builds")
	}
	return peers.ToolPath(name)
}

// ownUtl returns the offline tool that comes with the member's server.
func (pt *procedureTrial) ownUtl(m *member) string {
	if m.runsKvorum() {
		return peers.Kvorumutl(pt)
	}
	return pt.tool("etcdutl")
}

// installEtcd selects a release of etcd for the member's next start.
func (pt *procedureTrial) installEtcd(release string, m *member) {
	m.program, m.extraEnv = pt.tool(release), nil
}

// installSubject selects the subject for the member's next start.
func (pt *procedureTrial) installSubject(m *member) {
	switch pt.subject {
	case onEtcd:
		pt.installEtcd("etcd", m)
	case onKvorum:
		m.program = ""
	case onImage:
		m.program, m.extraEnv = "", pt.imageVariables()
	}
}

// imageVariables returns the settings of the server that the image for kubeadm is built with.
func (pt *procedureTrial) imageVariables() (variables []string) {
	script, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "deploy/image/make-image"))
	pt.must(err)
	for _, match := range regexp.MustCompile(`--config\.env ((?:ETCD|KVORUM)_\w+=[\w.-]+)`).FindAllSubmatch(script, -1) {
		variables = append(variables, string(match[1]))
	}
	if variables == nil {
		pt.Fatal("deploy/image/make-image sets no variable of the server")
	}
	return variables
}

func (m *member) runsKvorum() bool { return m.program == "" }

func (pt *procedureTrial) runsKvorum() bool {
	return slices.ContainsFunc(pt.members, (*member).runsKvorum)
}

// expectData checks that each member serves every acknowledged write, and none that a restore has
// discarded. It resumes the clients.
func (pt *procedureTrial) expectData() {
	pt.Helper()
	pt.awaitServing(pt.members...)
	pt.awaitVoters()
	pt.expectAcknowledgedWrites()
	for _, m := range pt.members {
		for _, kv := range pt.read(m).Kvs {
			if pt.discarded[string(kv.Key)] {
				pt.Fatalf("%s serves %s, which was written after the backup", m, kv.Key)
			}
		}
	}
}

// expectOutage checks that kvorum reports the members that are down, and no fault of the others.
func (pt *procedureTrial) expectOutage(down ...*member) {
	pt.Helper()
	if pt.runsKvorum() {
		pt.expect(pt.outageOf(down...))
	}
}

// useCluster sends the requests of clients, probes and `kvorumctl status`, as far as they apply.
func (pt *procedureTrial) useCluster() {
	if pt.runsKvorum() {
		pt.observe()
		return
	}
	for _, m := range pt.members {
		pt.clients.put(m) // A failure shows in the metrics.
	}
}

// expectNoAlert waits until the activity meets the condition of no alert but the allowed ones.
// It repeats the activity, because a loaded host can cause true alerts about latency.
func (pt *procedureTrial) expectNoAlert(activity func(), allowed ...string) {
	pt.Helper()
	pt.clients.pause()
	pt.await("the alerts to end", func() error {
		before := scrapeMembers(pt.members)
		activity()
		pt.letPass(time.Second) // Background jobs count too.
		return pt.rules.Judge(before, scrapeMembers(pt.members), allowed...)
	})
}
