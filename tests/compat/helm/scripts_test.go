package helm

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"kvorum/tests/compat/peers"
)

const (
	rootPassword = `pass "word" $(x):'`
	localValues  = `
auth: {client: {secureTransport: false}, peer: {secureTransport: false}}
extraEnvVars:
  - {name: ETCD_ELECTION_TIMEOUT, value: "500"}
  - {name: ETCD_HEARTBEAT_INTERVAL, value: "50"}`
	withPassword = "--set-literal=auth.rbac.rootPassword=" + rootPassword
	impatient    = "--set=hooks.timeoutSeconds=1"
)

// localRelease runs the rendered containers' commands as processes, each pod on a loopback address.
// The test does the work of Helm, the StatefulSet controller and the kubelet.
type localRelease struct {
	t       testing.TB
	args    []string
	dir     string
	network string            // Pod N has the address network+N.
	ports   *strings.Replacer // Maps the containers' ports to free ports.
	live    objects
	pods    map[int]*process
}

func installLocally(t testing.TB, count int, args ...string) *localRelease {
	var ports []string
	for _, port := range []string{":2379", ":2380", ":2381"} {
		free := peers.FreeAddr(t)
		ports = append(ports, port, free[strings.LastIndex(free, ":"):])
	}
	r := &localRelease{t: t, args: args, dir: t.TempDir(), ports: strings.NewReplacer(ports...),
		network: fmt.Sprintf("127.%d.%d.1", 1+rand.IntN(250), rand.IntN(250)), pods: map[int]*process{}}
	peers.Must(t, os.Symlink(peers.Kvorum(t), filepath.Join(r.dir, "kvorum")))
	peers.Must(t, os.Symlink(peers.Tool(t, "etcdctl"), filepath.Join(r.dir, "etcdctl")))
	r.live = r.render(count)
	delete(r.live, "ConfigMap/kvorum-bootstrapped")
	return r
}

func (r *localRelease) render(count int, args ...string) objects {
	return render(r.t, localValues, append(append([]string{replicas(count)}, r.args...), args...)...)
}

func (r *localRelease) volume(ordinal int, path ...string) string {
	return filepath.Join(append([]string{r.dir, fmt.Sprint(ordinal)}, path...)...)
}

var podHost = regexp.MustCompile(`kvorum-(\w+)\.kvorum-headless\.default\.svc\.cluster\.local`)

// command prepares a command with the variables of a container.
func (r *localRelease) command(container node, ordinal int, args ...string) *exec.Cmd {
	local := strings.NewReplacer("kvorum.default.svc.cluster.local", r.network+"0",
		"0.0.0.0", fmt.Sprint(r.network, ordinal), "/var/lib/etcd", r.volume(ordinal))
	cmd := exec.Command("sh", append([]string{"-c", `exec "$@"`, "sh"}, args...)...)
	cmd.Env = []string{"PATH=" + r.dir + ":/usr/bin:/bin"}
	for name, value := range environment(r.t, container, fmt.Sprint("kvorum-", ordinal), r.live) {
		value = local.Replace(podHost.ReplaceAllString(r.ports.Replace(value), r.network+"$1"))
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	return cmd
}

// script prepares the command at `path` in a container.
func (r *localRelease) script(container node, ordinal int, path ...string) *exec.Cmd {
	var args []string
	for _, arg := range container.at(path...).at("command").items() {
		args = append(args, expand(arg.text(), nil))
	}
	return r.command(container, ordinal, args...)
}

func (r *localRelease) member() node { return r.live["StatefulSet/kvorum"].container() }

func output(cmd *exec.Cmd) (string, error) {
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return string(out), nil
}

// start starts or restarts pods.
func (r *localRelease) start(ordinals ...int) {
	for _, ordinal := range ordinals {
		if pod := r.pods[ordinal]; pod != nil {
			pod.kill()
		}
		peers.Must(r.t, os.MkdirAll(r.volume(ordinal), 0o700))
		r.pods[ordinal] = start(r.t, r.script(r.member(), ordinal))
	}
}

func (r *localRelease) waitForLog(ordinal int, text string) {
	r.t.Helper()
	peers.Eventually(r.t, func() string {
		if !strings.Contains(r.pods[ordinal].output(), text) {
			return fmt.Sprintf("pod %d has not logged %q", ordinal, text)
		}
		return ""
	})
}

// restartUntilLog is waitForLog, but starts the pod again whenever it has exited, as a kubelet does.
func (r *localRelease) restartUntilLog(ordinal int, text string) {
	r.t.Helper()
	peers.Eventually(r.t, func() string {
		if strings.Contains(r.pods[ordinal].output(), text) {
			return ""
		}
		select {
		case <-r.pods[ordinal].exited:
			r.start(ordinal)
		default:
		}
		return fmt.Sprintf("pod %d has not logged %q", ordinal, text)
	})
}

// etcdctl repeats a command in a pod until it succeeds.
func (r *localRelease) etcdctl(ordinal int, args ...string) (out string) {
	r.t.Helper()
	peers.Eventually(r.t, func() string {
		stdout, err := r.command(r.member(), ordinal, append([]string{"etcdctl"}, args...)...).Output()
		if exit, ok := err.(*exec.ExitError); ok {
			return string(exit.Stderr)
		}
		out = strings.TrimSpace(string(stdout))
		return problem(err)
	})
	return out
}

func (r *localRelease) expectMembers(want int) {
	r.t.Helper()
	expectEqual(r.t, "members", strings.Count(r.etcdctl(0, "member", "list"), "\n")+1, want)
}

// preUpgrade runs the hooks that precede an upgrade to `next`.
func (r *localRelease) preUpgrade(next objects) error {
	r.live["ConfigMap/kvorum-target"] = next["ConfigMap/kvorum-target"]
	_, err := output(r.script(next["Job/kvorum-pre-upgrade"].container(), 0))
	return err
}

// postUpgrade applies `next`, and runs the hooks that follow.
func (r *localRelease) postUpgrade(next objects) error {
	r.live = next
	_, err := output(r.script(next["Job/kvorum-post-upgrade"].container(), 0))
	return err
}

// postInstall runs the post-install hooks of `all` by weight, and stops at a Job that fails.
func (r *localRelease) postInstall(all objects) error {
	annotation := func(name, key string) string { return all[name].at("metadata", "annotations", key).text() }
	weight := func(name string) int {
		number, _ := strconv.Atoi(annotation(name, "helm.sh/hook-weight"))
		return number
	}
	names := slices.Sorted(maps.Keys(all))
	slices.SortStableFunc(names, func(a, b string) int { return weight(a) - weight(b) })
	for _, name := range names {
		if !strings.Contains(annotation(name, "helm.sh/hook"), "post-install") {
			continue
		}
		r.live[name] = all[name]
		if strings.HasPrefix(name, "Job/") {
			if _, err := output(r.script(all[name].container(), 0)); err != nil {
				return err
			}
		}
	}
	return nil
}

// loseVolumes stops the pods together, and starts them on empty volumes.
func (r *localRelease) loseVolumes(ordinals ...int) {
	for _, ordinal := range ordinals {
		r.pods[ordinal].kill()
		peers.Must(r.t, os.RemoveAll(r.volume(ordinal)))
	}
	r.start(ordinals...)
}

// expectBumped checks that the cluster has skipped and compacted the revisions of its first writes.
func (r *localRelease) expectBumped() {
	r.t.Helper()
	revision := parse(r.t, r.etcdctl(0, "get", "key", "--write-out=json")).at("header", "revision")
	if number, _ := strconv.ParseFloat(revision.text(), 64); number <= 1e9 {
		r.t.Fatalf("the revision %s was not bumped", revision.text())
	}
	_, err := output(r.command(r.member(), 0, "etcdctl", "get", "key", "--rev=2", "--command-timeout=30s"))
	expectError(r.t, err, "compacted")
}

func (r *localRelease) enableAuthentication(ordinal int) {
	r.t.Helper()
	peers.Eventually(r.t, func() string {
		_, err := output(r.script(r.member(), ordinal, "startupProbe", "exec"))
		return problem(err)
	})
	_, err := output(r.command(r.member(), ordinal, "env", "-u", "ETCDCTL_USER", "-u", "ETCDCTL_PASSWORD",
		"etcdctl", "get", "key", "--consistency=s", "--dial-timeout=30s", "--command-timeout=30s"))
	expectError(r.t, err, "user name is empty")
}

func TestScalingDownAndUpReusesVolumes(t *testing.T) {
	t.Parallel()
	r := installLocally(t, 3, withPassword)
	one, three := r.render(1), r.render(3)
	r.start(0, 1, 2)
	for ordinal := range 3 {
		r.enableAuthentication(ordinal)
	}
	r.etcdctl(0, "put", "key", "value")

	// Pod 2 is down during its removal, and learns of it at its next start.
	r.pods[2].kill()
	peers.Must(t, r.preUpgrade(one))
	r.expectMembers(1)
	r.start(2)
	for _, ordinal := range []int{1, 2} {
		r.waitForLog(ordinal, "permanently removed")
		<-r.pods[ordinal].exited
		r.start(ordinal)
		r.waitForLog(ordinal, "It joins again when replicaCount includes it")
	}
	peers.Must(t, r.postUpgrade(one))

	// A hook does not need the cluster for growth, but an old volume is reused only beside a quorum.
	r.pods[0].kill()
	peers.Must(t, r.preUpgrade(three))
	r.live = three
	r.start(1)
	r.waitForLog(1, "It keeps its data")
	r.start(0)
	r.expectMembers(1)
	for _, ordinal := range []int{1, 2} {
		r.restartUntilLog(ordinal, "Moving the data")
	}
	for _, ordinal := range []int{1, 2} {
		expectEqual(t, "value", r.etcdctl(ordinal, "get", "key", "--print-value-only"), "value")
		_, err := os.Stat(r.volume(ordinal, "removed", "member", "wal"))
		peers.Must(t, err)
	}

	// The hook after an upgrade removes members that the hook before it did not see.
	peers.Must(t, r.postUpgrade(r.render(2)))
	r.expectMembers(2)
}

func TestScalingDownNeedsTheMembersThatStay(t *testing.T) {
	t.Parallel()
	r := installLocally(t, 3)
	r.start(0, 1, 2)
	for ordinal := range 3 {
		r.etcdctl(ordinal, "put", "key", "value")
	}
	r.pods[1].kill()
	peers.Eventually(t, func() string {
		err := r.preUpgrade(r.render(2, impatient))
		expectError(t, err, "The scale-down is refused")
		if !strings.Contains(err.Error(), "kvorum-1 is not healthy") {
			return err.Error() // The others are electing a leader.
		}
		return ""
	})
	r.expectMembers(3)
}

// If pod 2 became a voter before Kubernetes stopped it, pod 0 would be left without a quorum.
func TestScalingDownRemovesAPodThatIsWaitingToJoin(t *testing.T) {
	t.Parallel()
	r := installLocally(t, 1)
	r.start(0)
	r.etcdctl(0, "put", "key", "value")
	one := r.render(1)
	r.live = r.render(3)
	r.etcdctl(0, "member", "add", "kvorum-1", "--learner",
		"--peer-urls=http://"+r.network+"1"+r.ports.Replace(":2380"))
	r.start(2)
	r.waitForLog(2, "learner_limit")

	// Pod 2 makes its next attempt only after the hook has seen a list without leaving members.
	pid := r.pods[2].cmd.Process.Pid
	peers.Must(t, syscall.Kill(pid, syscall.SIGSTOP))
	r.wrapEtcdctl(fmt.Sprintf(`[ ! -e "$0.removed" ] || trap 'kill -CONT %d' EXIT
		[ "$2" != remove ] || : >"$0.removed"`, pid))
	peers.Must(t, r.preUpgrade(one))
	peers.Eventually(t, func() string {
		_, err := os.Stat(r.volume(2, "data", "member", "REMOVED"))
		return problem(err)
	})
	r.expectMembers(1)
}

func TestScalingDownComparesTheCopies(t *testing.T) {
	t.Parallel()
	// Two members are restored from backups that differ in one value.
	r := installLocally(t, 2)
	r.live = r.render(2) // The record of the bootstrap must not block a restore.
	for ordinal := range 2 {
		source, backup := peers.StartKvorum(t), filepath.Join(t.TempDir(), "backup.db")
		_, err := source.Client(t).Put(peers.WithTimeout(t), "key", fmt.Sprint(ordinal))
		peers.Must(t, err)
		_, err = output(exec.Command(peers.Tool(t, "etcdctl"), "--endpoints", source.URL(), "snapshot", "save", backup))
		peers.Must(t, err)
		_, err = output(r.command(r.member(), ordinal, "sh", "-c", `"$0" snapshot restore "$1" --data-dir "$2" \
			--name "$ETCD_NAME" --initial-cluster "$ETCD_INITIAL_CLUSTER" \
			--initial-advertise-peer-urls "$ETCD_INITIAL_ADVERTISE_PEER_URLS"`,
			peers.Kvorumutl(t), backup, r.volume(ordinal, "restored")))
		peers.Must(t, err)
	}
	r.start(0, 1)
	expectEqual(t, "restored value", r.etcdctl(1, "get", "key", "--print-value-only"), "1")
	peers.Eventually(t, func() string {
		err := r.preUpgrade(r.render(1, impatient))
		expectError(t, err, "The scale-down is refused")
		if !strings.Contains(err.Error(), "kvorum-0 and kvorum-1 have different data") {
			return err.Error()
		}
		return ""
	})
	r.expectMembers(2)

	// The file force-new-cluster applies to one start.
	r.pods[1].kill()
	peers.Must(t, os.WriteFile(r.volume(0, "force-new-cluster"), nil, 0o600))
	r.start(0)
	r.expectMembers(1)
	r.waitForLog(0, "run 'touch "+r.volume(0, "force-new-cluster"))
	_, err := os.Stat(r.volume(0, "force-new-cluster"))
	expectError(t, err, "no such file")
}

func TestSingleMemberBootstrapsOnce(t *testing.T) {
	t.Parallel()
	r := installLocally(t, 1, withPassword)
	r.start(0)
	r.enableAuthentication(0)
	r.waitForLog(0, "800000000") // The memory limit is 80% of the container's.
	expectError(t, r.postUpgrade(r.render(1, "--set-literal=auth.rbac.rootPassword=other")),
		"rejects the root password")
	peers.Must(t, r.postUpgrade(r.render(1)))

	r.loseVolumes(0)
	r.waitForLog(0, `"cluster_exists"`)
}

// Without --wait, Helm runs the hooks of an installation before the pods have started.
func TestBootstrapIsRecordedOnlyAfterTheClusterHasServed(t *testing.T) {
	t.Parallel()
	r := installLocally(t, 3)
	expectError(t, r.postInstall(r.render(3, impatient)), "no quorum")
	r.start(0, 1, 2)
	r.etcdctl(0, "put", "key", "value")
	peers.Must(t, r.postInstall(r.render(3)))

	// The record keeps no pod from restarting, or from replacing its volume.
	r.start(0)
	r.etcdctl(0, "put", "key", "value")
	r.loseVolumes(2)
	expectEqual(t, "value", r.etcdctl(2, "get", "key", "--print-value-only"), "value")

	r.loseVolumes(0, 1, 2)
	for ordinal := range 3 {
		r.waitForLog(ordinal, `"cluster_exists"`)
		r.waitForLog(ordinal, "delete the ConfigMap kvorum-bootstrapped")
	}
	delete(r.live, "ConfigMap/kvorum-bootstrapped")
	r.start(0, 1, 2)
	expectEqual(t, "value of a new cluster", r.etcdctl(0, "get", "key"), "")
}

// A probe leaves the role behind if it times out, or if another pod's probe deletes its user.
func TestAuthenticationIsEnabledIfTheRootRoleExists(t *testing.T) {
	t.Parallel()
	r := installLocally(t, 1, withPassword)
	r.start(0)
	r.etcdctl(0, "role", "add", "root")
	_, err := output(r.script(r.member(), 0, "startupProbe", "exec"))
	peers.Must(t, err)
	r.enableAuthentication(0)
	r.etcdctl(0, "put", "key", "value")
}

// wrapEtcdctl makes the pods' etcdctl run shell commands first.
func (r *localRelease) wrapEtcdctl(commands string) {
	path := filepath.Join(r.dir, "etcdctl")
	peers.Must(r.t, os.Remove(path))
	script := fmt.Sprintf("#!/bin/sh\n%s\n'%s' \"$@\"\n", commands, peers.Tool(r.t, "etcdctl"))
	// A file that this process has opened for writing may be busy while other tests fork.
	_, err := output(exec.Command("sh", "-c", `printf %s "$1" >"$0" && chmod +x "$0"`, path, script))
	peers.Must(r.t, err)
}

func TestRootPasswordIsNotInTheProcessList(t *testing.T) {
	t.Parallel()
	const password = `-p%s\n"$(x):'`
	r := installLocally(t, 1, "--set-literal=auth.rbac.rootPassword="+password)
	r.wrapEtcdctl(`printf '%s\n' "$*" >>"$0.log"`)
	r.start(0)
	r.enableAuthentication(0)
	r.etcdctl(0, "put", "key", "value")
	commands, err := os.ReadFile(filepath.Join(r.dir, "etcdctl.log"))
	peers.Must(t, err)
	if text := string(commands); !strings.Contains(text, "user add") || strings.Contains(text, password) {
		t.Errorf("etcdctl ran with these arguments:\n%s", text)
	}
}

// An image that was built without Go has etcdctl 3.4, which answers "auth status" with its help.
func TestOldEtcdctlDoesNotProveAQuorum(t *testing.T) {
	t.Parallel()
	r := installLocally(t, 3)
	r.wrapEtcdctl("echo USAGE; exit 0")
	peers.Must(t, os.MkdirAll(r.volume(1, "data", "member"), 0o700))
	peers.Must(t, os.WriteFile(r.volume(1, "data", "member", "REMOVED"), nil, 0o600))
	r.start(1)
	r.waitForLog(1, "It keeps its data")
}
