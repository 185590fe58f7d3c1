// Package peers builds and runs the programs the tests in kvorum/tests/compat compare.
package peers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
)

// tool is a program of a go.mod: one of the original, or of ours.
type tool struct{ module, pkg string }

// By the name their binary gets in bin/. Servers of former releases have a go.mod of their own each, as
// their libraries do not go together.
var tools = map[string]tool{
	"etcd":           {"", "go.etcd.io/etcd/server/v3"},
	"etcdctl":        {"", "go.etcd.io/etcd/etcdctl/v3"},
	"etcdutl":        {"", "go.etcd.io/etcd/etcdutl/v3"},
	"benchmark":      {"", "go.etcd.io/etcd/v3/tools/benchmark"},
	"etcd-dump-logs": {"", "go.etcd.io/etcd/v3/tools/etcd-dump-logs"},
	"etcd-3.5":       {"peers/etcd35", "go.etcd.io/etcd/server/v3"},
	"etcd-3.6":       {"peers/etcd36", "go.etcd.io/etcd/server/v3"},
}

// coreOnly is set by `run.sh -core`, whose tests need only these tools of the current release.
var (
	coreOnly  = os.Getenv("COMPAT_CORE") != ""
	coreTools = map[string]bool{"etcd": true, "etcdctl": true, "etcdutl": true}
)

func (t tool) build(name string) error {
	cmd := exec.Command("go", "build", "-o", ToolPath(name), t.pkg)
	cmd.Dir = filepath.Join(moduleDir(), t.module)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building %s: %w\n%s", name, err, out)
	}
	return nil
}

var buildOnce = sync.OnceValue(func() error {
	for name, tool := range tools {
		if coreOnly && !coreTools[name] {
			continue
		}
		if err := tool.build(name); err != nil {
			return err
		}
	}
	return nil
})

// Tool returns the path of one of the original's programs, building all of them on first use. A
// rebuild that changes nothing takes about a second.
func Tool(t testing.TB, name string) string {
	t.Helper()
	if _, ok := tools[name]; !ok {
		t.Fatalf("go.mod has no tool %q", name)
	}
	if coreOnly && !coreTools[name] {
		t.Fatalf("a core test must not need %s", name)
	}
	if err := buildOnce(); err != nil {
		t.Fatal(err)
	}
	return ToolPath(name)
}

// ToolPath returns where Tool and BuildTools put a program; it may not have been built yet.
func ToolPath(name string) string { return filepath.Join(moduleDir(), "bin", name) }

// BuildTools builds every tool without running a test.
func BuildTools() error { return buildOnce() }

// RunTests is the TestMain of a package that starts servers, and ends the process with what `run` returns.
// The tools are built before: that takes time, which must not count as a server's.
func RunTests(run func() int) {
	if err := BuildTools(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(run())
}

// SourceRoot returns the root of the source tree.
func SourceRoot() string { return filepath.Join(moduleDir(), "..", "..") }

// Kvorum returns the path of the binary under test.
func Kvorum(t testing.TB) string {
	t.Helper()
	path, err := KvorumPath()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// OriginalUnderTest is true when the tests themselves are put to the test.
func OriginalUnderTest(t testing.TB) bool { return Kvorum(t) == Tool(t, "etcd") }

// KvorumPath is Kvorum for a program that is no test.
func KvorumPath() (string, error) {
	path := os.Getenv("KVORUM_BIN")
	if path == "" {
		path = filepath.Join(SourceRoot(), "build", "release", "kvorum")
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("no binary to test (set KVORUM_BIN, or build the release preset): %w", err)
	}
	return path, nil
}

// Kvorumutl returns the path of the offline tool under test: $KVORUMUTL_BIN, or the one beside the server.
func Kvorumutl(t testing.TB) string {
	t.Helper()
	path, err := KvorumutlPath()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// KvorumutlPath is Kvorumutl for a program that is no test.
func KvorumutlPath() (string, error) {
	path := os.Getenv("KVORUMUTL_BIN")
	if path == "" {
		server, err := KvorumPath()
		if err != nil {
			return "", err
		}
		path = filepath.Join(filepath.Dir(server), "kvorumutl")
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("no kvorumutl to test (set KVORUMUTL_BIN, or build the release preset): %w", err)
	}
	return path, nil
}

func moduleDir() string {
	_, file, _, _ := runtime.Caller(0)
	return strings.TrimSuffix(filepath.Dir(file), "/peers")
}
