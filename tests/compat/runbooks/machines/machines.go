// Package machines makes hosts on which operators' commands run as they are typed: each has its own
// network address, /etc, /var/lib and processes, and as much of systemctl as the pages use.
package machines

import (
	"bufio"
	"bytes"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/peers"
)

//go:embed systemctl
var systemctl []byte

// ssh and rsync take the place of the real ones, for whoever has all machines in reach.
const (
	ssh = `#!/usr/bin/env bash
set -o pipefail
terminal=no
if [[ $1 == -o ]]; then shift 2; fi
if [[ $1 == -t ]]; then terminal=yes && shift; fi
host=${1#*@} && shift
[[ -e $MACHINES/enter-$host ]] || { echo "ssh: connect to host $host port 22: No route to host" >&2; exit 255; }
if [[ $terminal == yes || ! -t 2 ]]; then exec "$MACHINES/enter-$host" "$*"; fi
# As with OpenSSH, a command has no terminal without -t.
if [[ -t 0 ]]; then exec </dev/null; fi
{ setsid --wait "$MACHINES/enter-$host" "$*" 2>&1 >&3 3>&- | cat >&2; } 3>&1 | cat
`
	rsync = `#!/usr/bin/env bash
# rsync -rpc --chown=USER:GROUP FROM/ USER@HOST:TO/
[[ $1 == -rpc && $2 == --chown=* && $3 == */ && $4 == *:*/ ]] || exit 2
tar -C "$3" -c . | "$MACHINES/ssh" "${4%%:*}" "tar -C ${4#*:} -x && chown -R ${2#--chown=} ${4#*:}"
`
	systemdRun = `#!/usr/bin/env bash
# systemd-run --quiet --pipe [--uid=USER] [--setenv=NAME=VALUE] --property=EnvironmentFile=FILE COMMAND...
[[ "$1 $2" == "--quiet --pipe" ]] && shift 2 || exit 2
as=()
if [[ $1 == --uid=* ]]; then as=(setpriv --reuid="${1#*=}" --regid="${1#*=}" --clear-groups) && shift; fi
if [[ $1 == --setenv=* ]]; then export "${1#*=}" && shift; fi
[[ $1 == --property=EnvironmentFile=* ]] || exit 2
. "$(dirname "$0")/deploy/lib/environment-file.bash"
declare -A settings=()
read_environment_file "${1##*=}" systemd-252 settings
for name in "${!settings[@]}"; do export "$name=${settings[$name]}"; done
exec "${as[@]}" "${@:2}"
`
	journalctl = `#!/bin/sh
# journalctl -u kvorum [-n LINES] [-o cat] [--no-pager]
[ "$1 $2" = "-u kvorum" ] && shift 2 || exit 2
lines=+1
while [ $# -gt 0 ]; do
  case "$1 ${2-}" in
    "-n "*) lines=$2 && shift 2 ;;
    "-o cat") shift 2 ;;
    "--no-pager "*) shift ;;
    *) echo "journalctl: no $1 here" >&2 && exit 2 ;;
  esac
done
exec tail -n "$lines" /var/lib/kvorum.log
`
)

// Machines have the addresses of the pages but for the network: 10.0.0.1 is 10.77.1.1, say.
type Machines struct {
	t       testing.TB
	dir     string // of what all share
	network string
	all     []machine
}

// machine is what runs a command on one.
type machine []string

// New makes so many, or skips the test where it may not. The test's process has to be one of netns.Run.
func New(t testing.TB, count int) *Machines {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("only root may make machines")
	}
	m := &Machines{t: t, dir: t.TempDir()}
	m.install()
	for _, host := range netns.New(t, count).Hosts {
		m.network = host.IP[:strings.LastIndex(host.IP, ".")+1]
		m.add(host)
	}
	return m
}

// install puts the programs where all find them first.
func (m *Machines) install() {
	m.t.Helper()
	tools := map[string]string{
		"kvorum": peers.Kvorum(m.t), "kvorumutl": peers.Kvorumutl(m.t),
		"kvorumctl":      filepath.Join(filepath.Dir(peers.Kvorum(m.t)), "kvorumctl"),
		"deploy":         filepath.Join(peers.SourceRoot(), "deploy"),
		"kvorum-certs":   filepath.Join(peers.SourceRoot(), "deploy", "certs", "kvorum-certs"),
		"kvorum-backup":  filepath.Join(peers.SourceRoot(), "deploy", "backup", "kvorum-backup"),
		"kvorum-migrate": filepath.Join(peers.SourceRoot(), "deploy", "migrate", "kvorum-migrate"),
	}
	for _, name := range []string{"etcd", "etcdctl", "etcdutl"} {
		tools[name] = peers.Tool(m.t, name)
	}
	for name, path := range tools {
		m.Install(name, path)
	}
	m.write("systemctl", string(systemctl))
	m.write("systemd-run", systemdRun)
	m.write("journalctl", journalctl)
	m.write("ssh", ssh)
	m.write("rsync", rsync)
}

// Install has all machines find this program under the name, from now on.
func (m *Machines) Install(name, path string) {
	m.t.Helper()
	link := filepath.Join(m.dir, name)
	os.Remove(link)
	if err := os.Symlink(path, link); err != nil {
		m.t.Fatal(err)
	}
}

func (m *Machines) write(name, script string) {
	m.t.Helper()
	if err := os.WriteFile(filepath.Join(m.dir, name), []byte(script), 0o755); err != nil {
		m.t.Fatal(err)
	}
}

// add starts the process that a machine lives by: what runs there ends with it.
func (m *Machines) add(host *netns.Host) {
	m.t.Helper()
	dir := filepath.Join(m.dir, host.IP)
	const setup = `set -e
umask 022
mkdir -p "$0/lib/here" "$0/srv"
cp -a /etc "$0/etc"
id=64000
for user in etcd kvorum; do
  id=$((id + 1))
  grep -q "^$user:" "$0/etc/passwd" || echo "$user:x:$id:$id::/:/bin/false" >>"$0/etc/passwd"
  grep -q "^$user:" "$0/etc/group" || echo "$user:x:$id:" >>"$0/etc/group"
done
for file in etcd kvorum kvorum-backup; do install -m 0640 /dev/null "$0/etc/default/$file"; done
mount --bind "$0/etc" /etc
mount --bind "$0/lib" /var/lib
mount --bind "$0/srv" /srv
install -d -m 0700 -o etcd -g etcd /var/lib/etcd
echo ready
read -r _ || true # and takes leave of processes that nobody waits for
`
	command := slices.Concat(host.Enter, []string{
		"unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c", setup, dir,
	})
	holder := exec.Command(command[0], command[1:]...)
	holder.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var complaint bytes.Buffer
	holder.Stderr = &complaint
	stdin, err := holder.StdinPipe()
	if err != nil {
		m.t.Fatal(err)
	}
	stdout, err := holder.StdoutPipe()
	if err != nil {
		m.t.Fatal(err)
	}
	if err := holder.Start(); err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() {
		stdin.Close()
		holder.Wait()
	})
	if said, _ := bufio.NewReader(stdout).ReadString('\n'); said != "ready\n" {
		m.t.Skipf("this machine lets us make no others: %s", complaint.String())
	}
	enter := fmt.Sprintf("/proc/%d/ns/", holder.Process.Pid)
	m.all = append(m.all, machine{
		"nsenter", "--mount=" + enter + "mnt", "--net=" + enter + "net", "--pid=" + enter + "pid_for_children",
		"--", "env", "--chdir=/var/lib/here", "PATH=" + m.path(),
	})
	m.write("enter-"+host.IP, "#!/bin/sh\nexec "+strings.Join(m.all[len(m.all)-1], " ")+` bash -c "$1"`+"\n")
}

func (m *Machines) path() string { return m.dir + ":" + os.Getenv("PATH") }

// Here is a text of the pages with the addresses that the machines have.
func (m *Machines) Here(text string) string {
	quoted := strings.ReplaceAll(m.network, ".", `\.`)
	return strings.NewReplacer("10.0.0.", m.network, `10\.0\.0\.`, quoted).Replace(text)
}

// Try runs a script of the pages on one of the machines, counted from 1, or with 0 where an operator sits
// who reaches them all. It returns all that was said.
func (m *Machines) Try(machine int, script string) (string, error) {
	m.t.Helper()
	out, err := m.bash(machine, "-euo", "pipefail", "-c", m.Here(script)).CombinedOutput()
	return string(out), err
}

// Paste enters a block into an interactive shell, which continues after errors. It returns the output
// and whether the block succeeded. The test fails if the block closes the shell.
func (m *Machines) Paste(machine int, block string) (string, bool) {
	m.t.Helper()
	cmd := m.bash(machine, "--norc", "--noediting", "-i")
	cmd.Stdin = strings.NewReader("unset HISTFILE; PS1= PS2=\n" + m.Here(block) + "\necho \"block exited with $?.\"\n")
	out, err := cmd.CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("block exited with ")) {
		m.t.Fatalf("on machine %d the block closed the shell: %v\n%s\n%s", machine, err, block, out)
	}
	return string(out), bytes.Contains(out, []byte("block exited with 0."))
}

// MustPaste is Paste for a block that has to succeed.
func (m *Machines) MustPaste(machine int, block string) string {
	m.t.Helper()
	out, ok := m.Paste(machine, block)
	if !ok {
		m.t.Fatalf("on machine %d the block failed:\n%s\n%s", machine, block, out)
	}
	return out
}

// bash returns the command that runs bash with these arguments on a machine.
func (m *Machines) bash(machine int, args ...string) *exec.Cmd {
	command := []string{"env", "--chdir=" + m.dir, "PATH=" + m.path(), "MACHINES=" + m.dir}
	if machine > 0 {
		command = m.all[machine-1]
	}
	command = slices.Concat(command, []string{"bash"}, args)
	cmd := exec.Command(command[0], command[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // no terminal to ask at
	return cmd
}

// Run is Try for what has to succeed.
func (m *Machines) Run(machine int, script string) string {
	m.t.Helper()
	out, err := m.Try(machine, script)
	if err != nil {
		m.t.Fatalf("on machine %d: %v\n%s\n%s", machine, err, script, out)
	}
	return out
}

// Each runs a script on every machine.
func (m *Machines) Each(script string) {
	m.t.Helper()
	for i := range m.all {
		m.Run(i+1, script)
	}
}
