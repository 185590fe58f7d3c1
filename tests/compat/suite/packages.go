package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"kvorum/tests/compat/peers"
)

// testPackage is one of etcd's packages of tests, or some of its tests with other programs.
type testPackage struct {
	name   string   // what its cases are shown and excluded under: "<name>/<test>"
	folder string   // under etcd's tests/
	only   []string // its tests; all if empty
	utl    bool     // etcdutl is kvorumutl
}

var packages = []*testPackage{
	{name: "common", folder: "common"},
	{name: "e2e", folder: "e2e"},
	{name: "e2e-kvorumutl", folder: "e2e", utl: true, only: []string{
		"TestUtlV3CompletionBash", "TestCtlV3DefragOffline", "TestCtlV3SnapshotCorrupt",
		"TestCtlV3SnapshotStatusBeforeRestore", "TestIssue6361", "TestRestoreCompactionRevBump",
		"TestEtctlutlMigrate",
	}},
	robustness,
}

// choose returns the packages of these names, or all but the robustness suite if there are none.
func choose(names []string) ([]*testPackage, error) {
	if len(names) == 0 {
		isRobustness := func(p *testPackage) bool { return p == robustness }
		return slices.DeleteFunc(slices.Clone(packages), isRobustness), nil
	}
	if len(names) > 1 && slices.Contains(names, robustness.name) {
		return nil, fmt.Errorf("%s takes no other package, but got %q", robustness.name, names)
	}
	for _, name := range names {
		if !isPackage(name) {
			return nil, fmt.Errorf("%q is not a supported etcd test package", name)
		}
	}
	return slices.DeleteFunc(slices.Clone(packages), func(p *testPackage) bool {
		return !slices.Contains(names, p.name)
	}), nil
}

func isPackage(name string) bool {
	return slices.ContainsFunc(packages, func(p *testPackage) bool { return p.name == name })
}

// build makes in dir what runs the packages: <folder>.test of each, test2json, and a tree with the
// files that the tests look for beside their own folder.
func build(dir string, chosen []*testPackage) error {
	test2json := filepath.Join(dir, "test2json")
	if err := compat("go", "build", "-o", test2json, "cmd/test2json").Run(); err != nil {
		return fmt.Errorf("building test2json: %w", err)
	}
	for _, p := range chosen {
		binary := filepath.Join(dir, p.folder+".test")
		path := "go.etcd.io/etcd/tests/v3/" + p.folder
		var err error
		if p == robustness {
			err = buildRobustness(dir, binary)
		} else {
			err = compat("go", "test", "-c", "-tags=e2e", "-o", binary, path).Run()
		}
		if err != nil {
			return fmt.Errorf("building %s: %w", path, err)
		}
	}
	return makeTree(filepath.Join(dir, "tree"))
}

func makeTree(tree string) error {
	tests, err := moduleDir("go.etcd.io/etcd/tests/v3")
	if err != nil {
		return err
	}
	etcd, err := moduleDir("go.etcd.io/etcd/v3")
	if err != nil {
		return err
	}
	const sample = "etcd.conf.yml.sample"
	return errors.Join(os.MkdirAll(filepath.Join(tree, "tests"), 0o700),
		os.Symlink(filepath.Join(tests, "fixtures"), filepath.Join(tree, "tests", "fixtures")),
		os.Symlink(filepath.Join(etcd, sample), filepath.Join(tree, sample)))
}

// compat returns a command of the module that has etcd's tests among its dependencies.
func compat(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir = filepath.Join(peers.SourceRoot(), "tests", "compat")
	cmd.Stderr = os.Stderr
	return cmd
}

func moduleDir(module string) (string, error) {
	// "go list" prints an empty directory for a module that is not in the module cache yet.
	if err := compat("go", "mod", "download", module).Run(); err != nil {
		return "", fmt.Errorf("downloading %s: %w", module, err)
	}
	out, err := compat("go", "list", "-m", "-f", "{{.Dir}}", module).Output()
	if err != nil {
		return "", fmt.Errorf("locating %s: %w", module, err)
	}
	return strings.TrimSpace(string(out)), nil
}

// title is how a summary calls the package.
func (p *testPackage) title() string {
	if p.utl {
		return "etcd's tests/" + p.folder + " that run etcdutl, with kvorumutl in its place"
	}
	return "etcd's tests/" + p.folder
}
