package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
)

// TestMain lets the test program act as the sandbox and as the witness.
func TestMain(m *testing.M) {
	if name := filepath.Base(os.Args[0]); name == sandboxProgram || name == witnessProgram {
		main()
		return
	}
	peers.RunTests(m.Run)
}

func TestOutputOfAnUpstreamTest(t *testing.T) {
	for _, c := range []struct {
		output    string
		succeeded bool
		outcome   Outcome
		subtests  []string
	}{
		{"--- PASS: TestA (1.00s)\n    --- SKIP: TestA/x (0.00s)\n", true, Passed, nil},
		{"--- SKIP: TestA (0.00s)\n", true, Skipped, nil},
		{"--- FAIL: TestA (1.00s)\n    --- PASS: TestA/x (0.00s)\n    --- FAIL: TestA/y (0.00s)\n",
			false, Failed, []string{"TestA/y"}},
		{"--- PASS: TestA (1.00s)\nfound unexpected goroutines\n", false, Failed, nil},
		{"--- PASS: TestAB (1.00s)\n", true, Failed, nil},
		{"testing: warning: no tests to run\nPASS\n", true, Failed, nil},
	} {
		result := parseTestOutput("TestA", c.output, c.succeeded)
		if result.Outcome != c.outcome || !slices.Equal(result.FailedSubtests, c.subtests) {
			t.Errorf("%q gave %+v", c.output, result)
		}
	}
}

func TestPassNeedsEvidenceFromEveryServerProcess(t *testing.T) {
	used := evidence{Server: kvorum, Writes: 3}
	for _, found := range [][]evidence{nil, {used, {}}} {
		result := Result{Outcome: Passed}
		if err := applyEvidence(&result, kvorum, found); err != nil || result.Outcome != Failed {
			t.Errorf("%+v gave %+v, %v", found, result, err)
		}
	}
}

// The real servers run in the sandbox, with shell scripts as the test programs.
func TestSandboxShowsWhichServerATestUsed(t *testing.T) {
	probe := exec.Command("unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc", "true")
	if probe.Run() != nil {
		t.Skip("this user cannot create namespaces")
	}
	const put = `curl -fs "$KUBE_INTEGRATION_ETCD_URL/v3/kv/put" -d '{"key":"YQ=="}'`
	onKvorum, err := identifyServer(kvorum, peers.Kvorum(t))
	if err != nil {
		t.Fatal(err)
	}
	onEtcd, err := identifyServer(etcd, peers.Tool(t, "etcd"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := identifyServer(etcd, onKvorum.Path); err == nil {
		t.Error("kvorum was taken for etcd")
	}
	run := func(server Server, script string) (Result, error) {
		module, program := t.TempDir(), filepath.Join(t.TempDir(), "test")
		suite := integrationSuite{program: program, source: sourceDirs{module, module, module}}
		script = "#!/bin/sh -e\n: >written\n" + script + "\necho '--- PASS: TestA (0.00s)'\n"
		if err := os.WriteFile(suite.program, []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
		result, err := suite.runTest(t.Context(), server, "TestA", t.TempDir())
		if _, statErr := os.Stat(filepath.Join(module, "written")); statErr == nil {
			t.Error("the test has changed its source tree")
		}
		return result, err
	}
	exitsEarly := "etcd --listen-client-urls unix://$TMPDIR/socket --no-such-flag || true"
	for _, c := range []struct {
		server  Server
		script  string
		outcome Outcome
		writes  int64
	}{
		{onKvorum, put, Passed, 1},
		{onEtcd, put, Passed, 1},
		{onKvorum, `[ "$(ip -oneline link show up | wc -l)" = 1 ]`, Unused, 0},
		{onKvorum, put + "; false", Failed, 1},
		{onKvorum, exitsEarly, Crashed, 0},
	} {
		result, err := run(c.server, c.script)
		if err != nil || result.Outcome != c.outcome || result.Writes != c.writes {
			t.Errorf("%q on %s gave %+v, %v", c.script, c.server.Name, result, err)
		}
	}
	_, err = run(Server{Name: etcd, Path: onKvorum.Path}, put)
	if err == nil || !strings.Contains(err.Error(), "ran on kvorum instead of etcd") {
		t.Errorf("the wrong server gave the error %v", err)
	}
}

func TestPackageListMustMentionEveryPackage(t *testing.T) {
	list := mustParsePackageList(packageListText)
	for name, covered := range map[string]bool{
		"apiserver": true, "scheduler": true, "scheduler/new": true, "auth": true,
		"apiserver/new": false, "schedulers": false, "auth/new": false,
	} {
		dir := t.TempDir()
		if err := os.MkdirAll(filepath.Join(dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name, "a_test.go"), nil, 0o644); err != nil {
			t.Fatal(err)
		}
		if err := list.checkCovers("integration", dir); (err == nil) != covered {
			t.Errorf("%s gave the error %v", name, err)
		}
	}
}

func TestStorageTestsRunFirstInTheirPackage(t *testing.T) {
	tests := []string{"TestHSTS", "TestShardedWatch", "TestCacheControl", "TestWatchCacheUpdatedByEtcd"}
	mustParsePackageList(packageListText).sortTests(tests)
	want := []string{"TestWatchCacheUpdatedByEtcd", "TestShardedWatch", "TestHSTS", "TestCacheControl"}
	if !slices.Equal(tests, want) {
		t.Errorf("the order is %v", tests)
	}
}
