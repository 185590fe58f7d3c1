package kvorumctl

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// bugReport runs `kvorumctl bug-report`, and returns the archive's files without their top directory.
func bugReport(t *testing.T, env []string, args ...string) map[string]string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "report.tar.gz")
	got := run(t, kvorumctlPath(t), env, "", slices.Concat([]string{"bug-report", path}, args)...)
	if got.code != 0 || got.stdout != "Wrote "+path+".\n" {
		t.Fatalf("%+v", got)
	}
	if mode := peers.MustValue(os.Stat(path))(t).Mode(); mode != 0o600 {
		t.Errorf("the mode is %v", mode)
	}
	if listed := run(t, "tar", os.Environ(), "", "-tzf", path); listed.code != 0 || listed.stderr != "" {
		t.Errorf("tar: %+v", listed)
	}
	file := peers.MustValue(os.Open(path))(t)
	defer file.Close()
	archive := tar.NewReader(peers.MustValue(gzip.NewReader(file))(t))
	files := map[string]string{}
	for {
		header, err := archive.Next()
		if err == io.EOF {
			break
		}
		peers.Must(t, err)
		_, name, _ := strings.Cut(header.Name, "/")
		files[name] = string(peers.MustValue(io.ReadAll(archive))(t))
	}
	if !strings.HasSuffix(files["report.txt"], got.stderr) {
		t.Errorf("stderr is %q, but report.txt is %q", got.stderr, files["report.txt"])
	}
	return files
}

func expectInFile(t *testing.T, files map[string]string, name string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(files[name], part) {
			t.Errorf("%s lacks %q:\n%.3000s\nreport.txt:\n%s", name, part, files[name], files["report.txt"])
		}
	}
}

func memberDir(t *testing.T, m *peers.Server) string {
	return fmt.Sprintf("members/%x/", peers.Status(m.Client(t)).Header.MemberId)
}

func TestBugReportHasNoKeyValueOrSecret(t *testing.T) {
	t.Parallel()
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "<Error><Code>AccessDenied</Code><Message>Denied</Message></Error>", http.StatusForbidden)
	}))
	t.Cleanup(store.Close)
	site := func(i int) peers.Site {
		return peers.Site{Flags: []string{
			fmt.Sprintf(`--prefix-quota=/MARK"quota/=%d,/MARK-pattern/*=1MB`, 100000+i),
			"--audit-log=" + filepath.Join(t.TempDir(), "audit.log")}}
	}
	c := peers.NewClusterAt(t, site, []peers.Program{ours, ours, ours}, "--bcrypt-cost=4",
		"--quota-backend-bytes=4000000", "--prefix-quota-each=/MARK-parent/=100000",
		"--audit-log-exclude-prefixes=/MARK-excluded/", "--audit-log-read-prefixes=/MARK-excluded/read/",
		"--discovery-user=MARK-user:MARK-password", "--discovery-password=MARK-password",
		"--backup-url=s3://bucket/a?region=us-east-1&endpoint="+store.URL)
	for _, m := range c.Members {
		m.Wrap("env", "AWS_ACCESS_KEY_ID=MARKID", "AWS_SECRET_ACCESS_KEY=MARK-key", "AWS_SESSION_TOKEN=MARK-token")
		m.AddFlags("--initial-cluster-token=MARK-token",
			"--advertise-client-urls=http://MARK-user:MARK-password@"+m.Addr)
	}
	c.Start()
	m := c.Members[0]
	dir, client := memberDir(t, m), m.Client(t)
	value := strings.Repeat("MARK-value", 9500)
	keys := append(slices.Repeat([]string{"/MARK-hot"}, 22), `/MARK"quota/MARK-key`, "/MARK-parent/MARK-child/a")
	for _, key := range keys {
		peers.MustValue(client.Put(peers.WithTimeout(t), key, value))(t)
	}
	peers.MustValue(client.UserAdd(peers.WithTimeout(t), "MARK-admin", "MARK-password"))(t)
	peers.MustValue(client.UserGrantRole(peers.WithTimeout(t), "MARK-admin", "root"))(t)
	enableAuth(t, m)

	// The markers do reach the sources of the report.
	const login = "--user=MARK-admin:MARK-password"
	peers.Eventually(t, func() string {
		text := runStatus(t, endpoints(m), login).stdout + m.MetricsText(t)
		for _, part := range []string{"MARK-hot", `MARK"quota`, `under "/MARK-parent/MARK-child`, "MARK-pattern",
			"MARK-excluded", `parent="/MARK-parent/"`, `prefix="/MARK\"quota/"`, "AccessDenied"} {
			if !strings.Contains(text, part) {
				return "neither the status nor the metrics have " + part
			}
		}
		return ""
	})
	token := peers.MustValue(client.Authenticate(peers.WithTimeout(t), "root", "se:cret"))(t).Token
	env := []string{"ETCDCTL_ENDPOINTS=http://MARK:MARK@" + m.Addr + ",http://MARK:MARK@" + peers.FreeAddr(t)}
	for _, credentials := range []string{login, "--auth-jwt-token=" + token} {
		files := bugReport(t, env, slices.Concat(longTimeouts, []string{credentials})...)
		for name, text := range files {
			for line := range strings.Lines(text) {
				if strings.Contains(line, "MARK") || strings.Contains(line, token) {
					t.Errorf("%s has %s", name, line)
				}
			}
		}
		if len(files) != 3+2*3 || strings.Contains(files["report.txt"], "Not collected") {
			t.Errorf("%d files: %s", len(files), files["report.txt"])
		}
		expectInFile(t, files, "status.json", "prefix-quota-low", "setting-ineffective", "endpoint-failed")
		expectInFile(t, files, dir+"member.txt", "commit: ", `name: "quota-backend-bytes"`, `name: "prefix-quota"`)
		expectInFile(t, files, dir+"metrics.txt", `prefix="hidden-`)
		peers.MustValue(peers.ParseMetrics(files[dir+"metrics.txt"]))(t)
		peers.Must(t, json.Unmarshal([]byte(files["status.json"]), new(report)))
	}
	expectInFile(t, bugReport(t, nil, endpoints(m), "--user=guest:se:cret"), "report.txt", "The settings of member m1")
}

func TestBugReportOfAMixedClusterWithoutAQuorum(t *testing.T) {
	t.Parallel()
	m := peers.StartCluster(t, []peers.Program{ours, etcd, ours, ours}).Members
	dirs := []string{memberDir(t, m[0]), memberDir(t, m[1])}
	m[2].Pause()
	m[3].Kill()
	files := bugReport(t, nil, endpoints(m[0]))
	expectInFile(t, files, "status.json", "no-quorum")
	expectInFile(t, files, "status.txt", "etcd 3.7")
	expectInFile(t, files, dirs[0]+"member.txt", "version: ")
	for _, dir := range dirs {
		expectInFile(t, files, dir+"metrics.txt", "etcd_server_has_leader")
	}
	expectInFile(t, files, "report.txt", "kvorumctl ", "The settings of member m2",
		"The status and settings of member m3", "The metrics of member m4")
	m[2].Kill()
}

func TestBugReportOfAFormerRelease(t *testing.T) {
	t.Parallel()
	m := peers.StartCluster(t, []peers.Program{peers.FormerKvorumProgram}).Members[0]
	files := bugReport(t, nil, endpoints(m))
	expectInFile(t, files, memberDir(t, m)+"metrics.txt", "kvorum_build_info")
	expectInFile(t, files, "status.txt", "kvorum 0.")
}

func TestBugReportWithAuthenticationAndWithoutAQuorum(t *testing.T) {
	t.Parallel()
	ca := peers.NewAuthority(t)
	m := peers.StartClusterAt(t, ca.Site, []peers.Program{ours, ours}, "--client-cert-auth", "--bcrypt-cost=4").Members
	dir := memberDir(t, m[0])
	enableAuth(t, m[0])
	m[1].Kill()
	files := bugReport(t, nil, append(tlsFlags(ca), endpoints(m[0]))...)
	expectInFile(t, files, dir+"member.txt", `name: "client-cert-auth"`)
	expectInFile(t, files, dir+"metrics.txt", "etcd_server_has_leader")

	// A password is useless without a quorum, but the metrics need no user.
	m = peers.StartCluster(t, []peers.Program{ours, ours}, "--bcrypt-cost=4").Members
	enableAuth(t, m[0])
	m[1].Kill()
	files = bugReport(t, nil, endpoints(m...), "--user=root:se:cret")
	expectInFile(t, files, "endpoints/1/metrics.txt", "etcd_server_has_leader")
	expectInFile(t, files, "report.txt", "The members' status and settings", "The metrics of "+m[1].URL())
}

func TestBugReportNeverOverwritesAndEndsInTime(t *testing.T) {
	t.Parallel()
	m := peers.StartKvorum(t)
	path := filepath.Join(t.TempDir(), "report.tar.gz")
	// This server sends a response that never ends.
	endless := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}))
	t.Cleanup(endless.Close)
	got := run(t, kvorumctlPath(t), nil, "", "bug-report", path, "--endpoints="+endless.URL, "--command-timeout=1s")
	if _, err := os.Stat(path); got.code != 2 || !os.IsNotExist(err) {
		t.Errorf("%+v, %v", got, err)
	}
	peers.Must(t, os.WriteFile(path, []byte("earlier"), 0o600))
	got = run(t, kvorumctlPath(t), nil, "", "bug-report", path, endpoints(m))
	if got.code != 1 || !strings.Contains(got.stderr, "File exists") ||
		string(peers.MustValue(os.ReadFile(path))(t)) != "earlier" {
		t.Errorf("%+v", got)
	}
}
