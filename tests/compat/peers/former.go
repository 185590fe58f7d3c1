package peers

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// patchReleases are the servers that few tests need. Each is built on its first use.
var patchReleases = map[string]patchRelease{
	"3.5.16": newPatchRelease("3.5.16", "peers/etcd3516"),
	"3.5.37": newPatchRelease("3.5.37", "peers/etcd3537"),
	"3.6.8":  newPatchRelease("3.6.8", "peers/etcd368"),
}

type patchRelease struct {
	server tool
	build  func() error
}

func newPatchRelease(release, module string) patchRelease {
	server := tool{module, "go.etcd.io/etcd/server/v3"}
	return patchRelease{server, sync.OnceValue(func() error { return server.build("etcd-" + release) })}
}

// RunTestsOffline is RunTests for a package whose `run` leaves the host's network. It first downloads
// the sources of the servers that are built on demand.
func RunTestsOffline(run func() int) {
	for release, patch := range patchReleases {
		if coreOnly {
			break
		}
		list := exec.Command("go", "list", "-deps", patch.server.pkg)
		list.Dir, list.Stderr = filepath.Join(moduleDir(), patch.server.module), os.Stderr
		if err := list.Run(); err != nil {
			fmt.Fprintf(os.Stderr, "downloading etcd %s: %v\n", release, err)
			os.Exit(1)
		}
	}
	RunTests(run)
}

// Former returns the path of the server of a former release: "3.4", "3.5", "3.6" or a key of
// patchReleases.
func Former(t testing.TB, release string) string {
	t.Helper()
	if release == "3.4" {
		return OldEtcd(t)
	}
	if patch, ok := patchReleases[release]; ok {
		if err := patch.build(); err != nil {
			t.Fatal(err)
		}
		return ToolPath("etcd-" + release)
	}
	return Tool(t, "etcd-"+release)
}

// OldEtcd returns the path of Debian's etcd 3.4, which ./dev unpacks, or skips the test without one.
// $ETCD_3_4 names another.
func OldEtcd(t testing.TB) string {
	t.Helper()
	path := os.Getenv("ETCD_3_4")
	if path == "" {
		path = filepath.Join(SourceRoot(), "build", "etcd-3.4", "usr", "bin", "etcd")
	}
	if _, err := os.Stat(path); err != nil {
		Missing(t, path+", which ./dev compat unpacks")
	}
	return path
}

// FormerKvorum returns the path of the kvorum that $KVORUM_FORMER_BIN names, or skips the test.
func FormerKvorum(t testing.TB) string {
	t.Helper()
	path := os.Getenv("KVORUM_FORMER_BIN")
	if path == "" {
		t.Skip("KVORUM_FORMER_BIN does not name a former release")
	}
	return path
}
