package runbooks

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/runbooks/machines"
)

const workstation, monitoringHost = 0, 4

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
	m := machines.New(t, 4)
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
			minio server --address 10.0.0.4:9000 s3 >minio.log 2>&1 </dev/null &`)
	provideTarball(t, m)
	return m
}

// operatorShell is the workstation's shell, which keeps the variables that earlier blocks exported.
type operatorShell struct {
	t       *testing.T
	m       *machines.Machines
	exports string
}

var exportLine = regexp.MustCompile(`(?m)^export .*\n`)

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
	s.exports += strings.Join(exportLine.FindAllString(block, -1), "")
	return out, regexp.MustCompile(s.m.Here(pattern)).MatchString(out)
}

// This test pastes every block of docs/production.md, and changes only names and addresses.
func TestProductionPath(t *testing.T) {
	t.Parallel()
	m := newProductionHosts(t)
	shell := &operatorShell{t: t, m: m}
	step := func(heading string) []string { return peers.CodeBlocks(t, "production.md", heading) }

	install := step("1. Install the programs")
	shell.run(install[0])
	for n := 1; n <= 3; n++ {
		m.MustPaste(n, install[1])
	}

	secrets := step("2. Create the certificates and keys")
	shell.run("cat >credentials <<END\n" + secrets[0] + "END\n" + secrets[1])
	shell.run("cp keys first-keys\n" + secrets[1])
	shell.run("cmp keys first-keys")

	start := step("3. Start the members")
	configure := strings.Replace(start[0], "https://s3.example.com", "http://10.0.0.4:9000", 1)
	for n := 1; n <= 3; n++ {
		m.MustPaste(n, on(n, configure))
	}
	shell.await(start[1], `(?s)Backup: [^\n]* revision [1-9].*exited with 0\.`)
	shell.run(start[2])
	const curl = "curl -sS --cacert $ETCDCTL_CACERT "
	const asClient = curl + "--cert $ETCDCTL_CERT --key $ETCDCTL_KEY "
	shell.run(asClient + "https://10.0.0.1:2379/version")
	shell.run("! " + curl + "https://10.0.0.1:2379/version")
	shell.run("! " + asClient + "https://10.0.0.1:2380/version")

	m.MustPaste(1, step("4. Verify the backup")[0])

	alerts := step("5. Set up the alerts")
	shell.run(alerts[0])
	shell.await(alerts[1], `,"3"\]`)
	shell.await("kvorumctl status", `Last verified restore: .* ago`)

	stop := step("6. Stop a member")
	shell.expect(stop[0], `(?s)OK\n.* m3 [^\n]* unreachable .*exited with 10\.`)
	shell.await(stop[1], `"alertname":"etcdMembersDown","instance":"10.0.0.3:2381"`)
	shell.expect(stop[2], "greeting\nstill here\n")
	shell.await(strings.TrimSpace(stop[1])+" | grep -v etcdMembersDown", "success")
	shell.await("kvorumctl status", `exited with 0\.`)
}
