package runbooks

import (
	"fmt"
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

const workstation, monitoringHost = 0, 5

const allServerPIDs = "for n in 1 2 3; do ssh 10.0.0.$n cat /var/lib/kvorum.pid; done"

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
func newProductionHosts(t *testing.T, count int) *machines.Machines {
	t.Helper()
	m := machines.New(t, count)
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

func productionBlocks(t *testing.T, heading string) []string {
	t.Helper()
	return peers.CodeBlocks(t, "production.md", heading)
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

// deploy returns the cluster of production.md, with its backup and the key "greeting". Hosts 4 and 6 to
// `hosts` are spare, and host 5 serves S3. Each setting is a line of cluster/settings.env.
func deploy(t *testing.T, hosts int, settings ...string) (*machines.Machines, *operatorShell) {
	t.Helper()
	m := newProductionHosts(t, hosts)
	shell := &operatorShell{t: t, m: m}
	writeBundles(t, shell, "")
	if len(settings) > 0 {
		shell.run("cat >>cluster/settings.env <<'END'\n" + strings.Join(settings, "\n") + "\nEND\nkvorum-deploy bundle")
	}
	shell.run(productionBlocks(t, "2. Install the bundles")[0])
	shell.await(productionBlocks(t, "3. Check the status")[0], `(?s)Backup: [^\n]* revision [1-9].*exited with 0\.`)
	shell.run("etcdctl put greeting hello")
	return m, shell
}
