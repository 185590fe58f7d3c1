package kubeadm

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
)

// The limit for one command or one wait. It exceeds kubeadm's own timeouts.
const timeout = 15 * time.Minute

var tools = filepath.Join(peers.SourceRoot(), "build", "helm")

// kubernetes is a release that helm/get-tools has downloaded.
type kubernetes struct{ directory, version string }

func findKubernetes(t testing.TB, subdirectory string) kubernetes {
	t.Helper()
	directory := filepath.Join(tools, subdirectory, "bin")
	out, err := exec.Command(filepath.Join(directory, "kubelet"), "--version").Output()
	peers.Must(t, err)
	return kubernetes{directory, strings.Fields(string(out))[1]}
}

// node is a host of the script run-node.
type node struct {
	t             *testing.T
	manual        manual
	name, address string
	// pid is the first process in the node's namespaces.
	pid string
	// state holds the node's logs, and is the working directory of its commands.
	state string
}

// startNode starts the host node-NUMBER, with the address 10.0.0.NUMBER on the bridge "lan".
func startNode(t *testing.T, number int, share string) *node {
	t.Helper()
	n := &node{t: t, manual: readManual(t)}
	n.name, n.address = fmt.Sprint("node-", number), fmt.Sprint("10.0.0.", number)
	cmd := exec.Command("./run-node", tools, strconv.Itoa(number), share)
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	peers.Must(t, err)
	stdout, err := cmd.StdoutPipe()
	peers.Must(t, err)
	peers.Must(t, cmd.Start())
	t.Cleanup(func() {
		if t.Failed() && n.pid != "" {
			logs, _ := n.try(`kvorumctl status 2>&1
tail -n 25 ./*.log /var/log/pods/*_{etcd,kube-api}*/*/*.log | cut -c -400`)
			t.Logf("the logs of %s:\n%s", n.name, logs)
		}
		stdin.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("run-node: %v", err)
		}
	})
	line, err := bufio.NewReader(stdout).ReadString('\n')
	peers.Must(t, err)
	n.state = strings.TrimSpace(line)
	n.pid = childOf(t, childOf(t, strconv.Itoa(cmd.Process.Pid)))
	n.run("ip link add lan type bridge && ip address add " + n.address + "/24 dev lan && " +
		"ip link set lan up && ip route replace default dev lan")
	return n
}

func childOf(t testing.TB, pid string) string {
	t.Helper()
	child, err := exec.Command("pgrep", "--parent", pid).Output()
	peers.Must(t, err)
	return strings.TrimSpace(string(child))
}

// connect joins the bridges of two nodes.
func (n *node) connect(other *node) {
	n.t.Helper()
	link := exec.Command("nsenter", "--target", n.pid, "--net", "ip", "link", "add", other.name,
		"type", "veth", "peer", "name", n.name, "netns", other.pid)
	peers.Must(n.t, link.Run())
	n.run("ip link set " + other.name + " master lan up")
	other.run("ip link set " + n.name + " master lan up")
}

// try runs a script on the node, with the manual's variables. It returns the standard output, and
// an error that includes all output.
func (n *node) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	compat := filepath.Join(peers.SourceRoot(), "tests", "compat")
	path := []string{
		"/run/kubernetes", filepath.Join(compat, "kubeadm", "programs"),
		filepath.Join(tools, "debian", "usr", "bin"), filepath.Join(n.state, "bin"), os.Getenv("PATH"),
	}
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "nsenter", "--target", n.pid, "--net", "--mount", "--uts", "--ipc",
		"--pid", "--wd", "bash", "-o", "pipefail", "-c", n.manual.variables+script)
	cmd.Env = []string{"PATH=" + strings.Join(path, ":"), "HOME=" + n.state}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &stdout, &stderr, time.Second
	if err := cmd.Run(); err != nil {
		return stdout.String(), fmt.Errorf("%s: %s\n%w\n%s%s", n.name, script, err, &stdout, &stderr)
	}
	return stdout.String(), nil
}

func (n *node) run(script string) string {
	n.t.Helper()
	out, err := n.try(script)
	peers.Must(n.t, err)
	return out
}

// eventually repeats a script until it succeeds, and returns its output.
func (n *node) eventually(script string) string {
	n.t.Helper()
	deadline := time.Now().Add(timeout)
	for tick := time.Tick(3 * time.Second); ; <-tick {
		out, err := n.try(script)
		if err == nil {
			return out
		}
		if time.Now().After(deadline) {
			n.t.Fatal(err)
		}
	}
}

// write creates a file in the working directory.
func (n *node) write(name, content string) {
	n.t.Helper()
	peers.Must(n.t, os.WriteFile(filepath.Join(n.state, name), []byte(content), 0o600))
}

func (n *node) importImage(i image) {
	n.t.Helper()
	file := i.write(n.t)
	n.run("ctr -n k8s.io images import " + file)
	peers.Must(n.t, os.Remove(file))
}

// install replaces the node's Kubernetes programs, and imports their images.
func (n *node) install(k kubernetes) {
	n.t.Helper()
	n.run("ln -sfn " + k.directory + " /run/kubernetes")
	n.importImage(controlPlaneImage(k))
}

// prepare follows "Prepare the nodes", and returns the image's tag.
func (n *node) prepare(archive string) string {
	n.t.Helper()
	n.importImage(pauseImage(n.t))
	programs := filepath.Dir(peers.Kvorum(n.t))
	n.run(fmt.Sprintf("mkdir bin && ln -s %s/kvorum{ctl,utl} %s %s bin/ && ln -s %s %s",
		programs, peers.ToolPath("etcdctl"), peers.ToolPath("etcdutl"),
		archive, "kvorum-v0-kubeadm-amd64.tar"))
	n.run(n.manual.importImage)
	return strings.TrimSpace(n.run(`ctr -n k8s.io images list -q | grep -oP 'kvorum/etcd:\K.*'`))
}
