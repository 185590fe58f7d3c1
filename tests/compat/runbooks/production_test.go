package runbooks

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/runbooks/machines"
)

const workstation, monitoringHost = 0, 5

// provideTarball gives the workstation the release's files. $KVORUM_TARBALL names a real tarball.
// Otherwise, the release's script packs the programs under test.
func provideTarball(t *testing.T, m *machines.Machines) {
	t.Helper()
	const file = "$MACHINES/work/kvorum-v0-linux-amd64.tar.gz"
	m.Run(workstation, "mkdir work")
	if tarball := os.Getenv("KVORUM_TARBALL"); tarball != "" {
		m.Run(workstation, "cp "+tarball+" "+file)
	} else {
		m.Run(workstation, `doc=stage/root/usr/share/doc/kvorum
			mkdir -p stage/{bin,licenses,root/usr/share/man} $doc/{deploy,licenses}
			touch $doc/copyright
			cp -r deploy/monitoring $doc/deploy
			cp kvorum kvorumutl etcdctl `+filepath.Dir(peers.Kvorum(t))+`/kvorumctl stage/bin
			cd `+peers.SourceRoot()+`
			deploy/release/make-tarball $MACHINES/stage `+file)
	}
	// The page must install every program that it uses.
	m.Run(workstation, "rm kvorum* etcd*; cd work; sha256sum kvorum* >SHA256SUMS")
}

// newProductionHosts returns the prerequisites of the page. The monitoring host also serves S3.
func newProductionHosts(t *testing.T) *machines.Machines {
	t.Helper()
	m := machines.New(t, 5)
	for _, program := range []string{
		filepath.Join(peers.SourceRoot(), "build/minio/bin/minio"),
		filepath.Join(peers.SourceRoot(), "build/prometheus-server/usr/bin/prometheus"),
		"systemd-sysusers",
	} {
		path, err := exec.LookPath(program)
		if err != nil {
			peers.Missing(t, program)
		}
		m.Install(filepath.Base(path), path)
	}
	m.Each(`mount -t tmpfs -o mode=0755 local /usr/local
		rm /etc/default/kvorum*
		sed -i /^kvorum:/d /etc/{passwd,group,shadow,gshadow}`)
	m.Run(monitoringHost, `mkdir -p /etc/prometheus s3/bucket
		HOME=$PWD MINIO_ROOT_USER=ACCESS_KEY MINIO_ROOT_PASSWORD=SECRET_KEY MINIO_UPDATE=off \
			MINIO_BROWSER=off MINIO_CALLHOME_ENABLE=off MINIO_CI_CD=on \
			minio server --address 10.0.0.5:9000 s3 >minio.log 2>&1 </dev/null &`)
	provideTarball(t, m)
	return m
}

// operatorShell is the workstation's shell, which keeps the variables that earlier blocks exported.
type operatorShell struct {
	t       *testing.T
	m       *machines.Machines
	exports string
}

var exportLine = regexp.MustCompile(`(?m)^export .*|^\. cluster/admin\.env`)

// expect pastes a block once, and requires the pattern in its output.
func (s *operatorShell) expect(block, pattern string) {
	s.t.Helper()
	if out, ok := s.paste(block, pattern); !ok {
		s.t.Fatalf("%s\nprinted nothing that matches %q:\n%s", block, pattern, out)
	}
}

func (s *operatorShell) run(block string) {
	s.t.Helper()
	s.expect(block, `block exited with 0\.`)
}

// await repeats a block until it prints the pattern. A drill's result alone can take a minute.
func (s *operatorShell) await(block, pattern string) {
	s.t.Helper()
	deadline := time.Now().Add(2 * peers.WaitTimeout)
	for tick := time.Tick(time.Second); time.Now().Before(deadline); <-tick {
		if _, ok := s.paste(block, pattern); ok {
			return
		}
	}
	s.expect(block, pattern)
}

func (s *operatorShell) paste(block, pattern string) (string, bool) {
	s.t.Helper()
	out, _ := s.m.Paste(workstation, "cd work\n"+s.exports+block)
	for _, line := range exportLine.FindAllString(block, -1) {
		if !strings.Contains(s.exports, line) {
			s.exports += line + "\n"
		}
	}
	return out, regexp.MustCompile(s.m.Here(pattern)).MatchString(out)
}

// awaitVoters waits for a healthy cluster of this size, in which every member has the first key.
func (s *operatorShell) awaitVoters(count int) {
	s.t.Helper()
	s.await(`etcdctl endpoint health --cluster && etcdctl member list | grep -c ', started, .*, false$'`,
		fmt.Sprintf(`(?m)^%d\nblock exited with 0\.`, count))
	for n := 1; n <= count; n++ {
		s.await(fmt.Sprintf("ETCDCTL_ENDPOINTS=https://10.0.0.%d:2379 etcdctl get greeting", n), "hello")
	}
}

// awaitWaiting waits until a member without data gives this reason for not joining.
func (s *operatorShell) awaitWaiting(host int, reason string) {
	s.t.Helper()
	s.await(fmt.Sprintf("curl -sS 'http://10.0.0.%d:2381/readyz?verbose'", host), reason)
}

func wipe(m *machines.Machines, hosts ...int) {
	for _, n := range hosts {
		m.Run(n, "systemctl stop kvorum; rm -r /var/lib/kvorum/data")
	}
	for _, n := range hosts {
		m.Run(n, "systemctl start --no-block kvorum")
	}
}

// productionBlocks returns the commands in a section of the page, without the samples of output.
func productionBlocks(t *testing.T, heading string) []string {
	t.Helper()
	page := productionPage(t)
	return slices.DeleteFunc(peers.CodeBlocks(t, "production.md", heading), func(block string) bool {
		return strings.Contains(page, "```text\n"+block)
	})
}

func productionPage(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(peers.SourceRoot(), "docs", "production.md"))
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

// recoveryCommand returns a command from the page's table, confirmed as a script must confirm it.
func recoveryCommand(t *testing.T, name string) string {
	t.Helper()
	return regexp.MustCompile("kvorumutl "+name+" [^`]*").FindString(productionPage(t)) + " --yes"
}

// writeBundles pastes the page's first step with further options, and changes only the address of S3.
func writeBundles(t *testing.T, shell *operatorShell, options string) {
	t.Helper()
	blocks := productionBlocks(t, "1. Write the bundles")
	shell.run(blocks[0])
	shell.run("cat >credentials <<END\n" + blocks[1] + "END\n" + strings.NewReplacer(
		"https://s3.example.com", "http://10.0.0.5:9000", "kvorum-deploy bundle", "kvorum-deploy bundle "+options,
	).Replace(blocks[2]))
}

// setUpProduction pastes the page's three steps.
func setUpProduction(t *testing.T) (*machines.Machines, *operatorShell) {
	t.Helper()
	m := newProductionHosts(t)
	shell := &operatorShell{t: t, m: m}
	bundle := productionBlocks(t, "1. Write the bundles")
	install := productionBlocks(t, "2. Install the bundles")[0]
	status := productionBlocks(t, "3. Check the status")[0]
	if lines := strings.Count(strings.Join(bundle, "")+install+status, "\n"); lines > 25 {
		t.Errorf("the page needs %d lines up to a healthy status", lines)
	}
	writeBundles(t, shell, "")

	// Without --new-cluster, the members wait. A restart before the bootstrap keeps the permission.
	shell.expect(strings.Replace(install, " --new-cluster", "", 1), "Started m3")
	shell.awaitWaiting(3, "cluster_exists")
	shell.expect(strings.Replace(install, "1 2 3", "1", 1), "Restarted m1")
	m.Run(1, "systemctl restart --no-block kvorum")
	shell.expect(strings.Replace(install, "1 2 3", "2 3", 1), "Restarted m3")

	shell.await(status, `(?s)Backup: [^\n]* revision [1-9].*exited with 0\.`)
	shell.run("etcdctl put greeting hello")
	shell.expect(install, `(?s)(Ignored --new-cluster.*needs no restart.*){3}`)
	return m, shell
}

func TestProductionPath(t *testing.T) {
	t.Parallel()
	m, shell := setUpProduction(t)
	const curl = "curl -sS --cacert $ETCDCTL_CACERT "
	const asClient = curl + "--cert $ETCDCTL_CERT --key $ETCDCTL_KEY "
	shell.run(asClient + "https://10.0.0.1:2379/version")
	shell.run("! " + curl + "https://10.0.0.1:2379/version")
	// The peer port checks the source address, so these requests come from m4's host.
	const peerPort = "ssh 10.0.0.4 'cd /etc/kvorum/tls && curl -sS --cacert peer-ca.pem https://10.0.0.1:2380/version "
	const asM4 = peerPort + "--cert peer.pem --key peer-key.pem'"
	shell.expect("kvorumctl history greeting", "root")
	shell.run(productionBlocks(t, "3. Check the status")[1])

	alerts := productionBlocks(t, "Set up the alerts")
	shell.run(alerts[0])
	shell.await(alerts[1], `,"3"\]`)

	const servers = "for n in 1 2 3; do ssh 10.0.0.$n cat /var/lib/kvorum.pid; done"
	shell.run(servers + " >pids")
	shell.run(productionBlocks(t, "Add a host")[0])
	shell.awaitVoters(4)
	shell.run(asM4)
	shell.run("! " + peerPort + "--cert server.pem --key server-key.pem'")

	renew := productionBlocks(t, "Renew the certificates")[0]
	shell.expect(renew, `(?s)(Replaced in /etc/kvorum: server.pem peer.pem\n.*needs no restart.*){4}`)
	shell.run("openssl s_client -connect 10.0.0.2:2379 -cert $ETCDCTL_CERT -key $ETCDCTL_KEY </dev/null | " +
		"openssl x509 | cmp - cluster/certs/members/m2/server.pem")

	shell.await(productionBlocks(t, "Retire a host")[0], `(?s)(peer-crl.der backup-keys.*){3}exited with 0\.`)
	shell.run("! " + asM4)
	shell.awaitVoters(3)
	shell.run(servers + " | cmp - pids")
	shell.await("kvorumctl status", `Last verified restore: .* ago`)

	m.Run(3, "systemctl stop kvorum")
	shell.await("curl -fsS http://10.0.0.5:9090/api/v1/alerts",
		`"alertname":"etcdMembersDown","instance":"10.0.0.3:2381"`)
}

func TestProductionLosses(t *testing.T) {
	t.Parallel()
	m, shell := setUpProduction(t)
	wipe(m, 3)
	shell.awaitVoters(3)

	shell.await("kvorumctl status", `Backup: [^\n]* revision 2\b`)
	wipe(m, 1, 2, 3)
	shell.expect(productionBlocks(t, "2. Install the bundles")[0], `(?s)(this member has had data.*){3}`)
	for n := 1; n <= 3; n++ {
		m.Run(n, "systemctl restart --no-block kvorum")
		shell.awaitWaiting(n, "cluster_exists")
	}
	m.MustPaste(1, recoveryCommand(t, "recover-from-backup"))
	shell.awaitVoters(3)

	wipe(m, 1, 3)
	shell.awaitWaiting(1, "quorum_lost")
	m.MustPaste(2, recoveryCommand(t, "recover-quorum"))
	shell.awaitVoters(3)
}
