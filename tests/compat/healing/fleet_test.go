package healing

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/peers"
)

const fleetName = "group.test"

// fleet is an autoscaling group as in docs/auto-join.md. Its hosts start from one template,
// which has mTLS and every feature, and one DNS name leads to all of them.
type fleet struct {
	*hosts
	dir        string // It holds the backup, its key, the audit logs and the resolver's files.
	live       []*member
	writes     *load
	stopWriter map[*member]context.CancelFunc
}

// startFleet starts three founders. `total` is the number of hosts that it will ever have.
func startFleet(t *testing.T, total int) *fleet {
	f := &fleet{dir: t.TempDir(), stopWriter: map[*member]context.CancelFunc{}}
	network := netns.New(t, total)
	names := fleetName
	for _, host := range network.Hosts {
		names += "," + host.IP
	}
	ca, peerCA := peers.NewAuthority(t), peers.NewAuthority(t)
	ca.Run("renew", "members/m1/server="+names)
	peerCA.Run("renew", "members/m1/peer="+names)
	peers.Must(t, os.Symlink(ca.Path("clients/root"), f.path("root")))
	peers.Must(t, os.Mkdir(f.path("backup"), 0o700))
	peers.Must(t, os.WriteFile(f.path("keys"), []byte(strings.Repeat("7", 64)+"\n"), 0o600))
	peers.Must(t, os.WriteFile(f.path("host.conf"), []byte("multi on\n"), 0o600))
	site := func(i int) peers.Site {
		s := ca.Site(0)
		s.IP = network.Hosts[i].IP
		s.Listen = []string{"https://127.0.0.1:2379"}
		s.Front = func(string) string { return s.IP + ":2380" }
		s.Enter = slices.Concat(network.Hosts[i].Enter, []string{"unshare", "--mount", "sh", "-c",
			`for f in hosts host.conf; do mount --bind "$0/$f" "/etc/$f" || exit; done; exec "$@"`, f.dir})
		s.Flags = slices.Concat(s.Flags, peerTLS(peerCA, 0), []string{
			"--listen-peer-urls=https://" + s.IP + ":2380",
			"--audit-log=" + f.path(fmt.Sprintf("audit-m%d.log", i+1)),
			fmt.Sprint("--leader-priority=", 1+i%3),
		})
		return s
	}
	f.hosts = &hosts{newClusterAt(t, site, kvorums(3),
		"--election-timeout=1000", "--heartbeat-interval=100", "--client-cert-auth",
		"--auto-join", "--auto-join-size=3", "--auto-join-replace-after=15s",
		"--listen-metrics-urls=http://0.0.0.0:2381", "--auto-maintenance", "--enable-console",
		"--backup-url=file://"+f.path("backup"), "--backup-key-file="+f.path("keys"),
		"--prefix-quota=/app/=10MB", "--memory-limit-bytes=1073741824",
		"--snapshot-count=500", "--snapshot-catchup-entries=100"), network}
	f.writes = startLoad(t)
	for _, m := range f.members {
		f.admit(m)
	}
	awaitVoters(t, f.live...)
	f.live[0].enableAuth()
	return f
}

func (f *fleet) path(name string) string { return filepath.Join(f.dir, name) }

// publish makes the group's name resolve to these hosts.
func (f *fleet) publish(members ...*member) {
	table := "127.0.0.1 localhost\n"
	for _, host := range f.hostsOf(members...) {
		table += host.IP + " " + fleetName + "\n"
	}
	peers.Must(f.t, os.WriteFile(f.path("hosts"), []byte(table), 0o600))
}

// admit starts a host, and a client that writes to it.
func (f *fleet) admit(m *member) {
	f.live = append(f.live, m)
	f.publish(f.live...)
	m.Launch()
	ctx, stop := context.WithCancel(f.t.Context())
	f.stopWriter[m] = stop
	f.writes.writers.Go(func() { f.writes.write(ctx, m) })
}

// boot starts a new host from the template, and waits until it passes the group's health check.
func (f *fleet) boot() *member {
	f.t.Helper()
	m := f.newMember("--cluster-exists", "--initial-cluster=seed=https://"+fleetName+":2380")
	f.admit(m)
	f.await(m, f.manual("auto-join.md", "/livez"), "")
	return m
}

// terminate kills hosts and removes their DNS records.
func (f *fleet) terminate(members ...*member) {
	for _, m := range members {
		m.Kill()
		f.stopWriter[m]()
	}
	f.live = slices.DeleteFunc(slices.Clone(f.live), func(m *member) bool { return !m.Running() })
	f.publish(f.live...)
}

// manual returns the first shell block of a page that contains `text`.
func (f *fleet) manual(page, text string) string {
	f.t.Helper()
	contents, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "docs", page))
	peers.Must(f.t, err)
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllSubmatch(contents, -1) {
		if script := strings.TrimSpace(string(block[1])); strings.Contains(script, text) {
			return script
		}
	}
	f.t.Fatalf("docs/%s has no shell block with %q", page, text)
	return ""
}

// shell runs a script on a host, with the credentials of the user root, and returns all its output.
func (f *fleet) shell(m *member, script string) (string, error) {
	ctx, cancel := context.WithTimeout(f.t.Context(), 2*peers.WaitTimeout)
	defer cancel()
	script = strings.ReplaceAll(script, "/var/lib/kvorum/data", m.DataDir)
	command := slices.Concat(f.hostsOf(m)[0].Enter, []string{"bash", "-c", script})
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.WaitDelay = f.dir, rpcTimeout
	cmd.Env = []string{
		"PATH=" + filepath.Dir(peers.Kvorum(f.t)) + ":" + os.Getenv("PATH"),
		"ETCD_NAME=" + m.Name, "ETCDCTL_ENDPOINTS=" + m.URL(), "ETCDCTL_CACERT=root/ca.pem",
		"ETCDCTL_CERT=root/client.pem", "ETCDCTL_KEY=root/client-key.pem",
		"ETCDCTL_DIAL_TIMEOUT=10s", "ETCDCTL_COMMAND_TIMEOUT=15s",
		"ETCD_DATA_DIR=" + m.DataDir, "url=file://" + f.path("backup"),
	}
	output, err := cmd.CombinedOutput()
	return string(output), err
}

// run is shell for a script that must succeed.
func (f *fleet) run(m *member, script string) string {
	f.t.Helper()
	output, err := f.shell(m, script)
	if err != nil {
		f.t.Fatalf("%s on %s: %v\n%s", script, m.Name, err, output)
	}
	return output
}

// refused is shell for a script that must fail with this cause.
func (f *fleet) refused(m *member, script, cause string) {
	f.t.Helper()
	if output, err := f.shell(m, script); err == nil || !strings.Contains(output, cause) {
		f.t.Fatalf("%s on %s: %v; want a refusal with %q\n%s", script, m.Name, err, cause, output)
	}
}

// await repeats a script until it succeeds and prints `text`.
func (f *fleet) await(m *member, script, text string) {
	f.t.Helper()
	peers.Eventually(f.t, func() string {
		if output, err := f.shell(m, script); err != nil || !strings.Contains(output, text) {
			return fmt.Sprintf("%s on %s: %v; want %q\n%s", script, m.Name, err, text, output)
		}
		return ""
	})
}
