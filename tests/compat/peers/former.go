package peers

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// patchReleases builds the servers that few tests need, each on its first use.
var patchReleases = map[string]func() error{
	"3.5.16": buildOnDemand("3.5.16", "peers/etcd3516"),
	"3.5.37": buildOnDemand("3.5.37", "peers/etcd3537"),
	"3.6.8":  buildOnDemand("3.6.8", "peers/etcd368"),
}

func buildOnDemand(release, module string) func() error {
	return sync.OnceValue(func() error {
		return tool{module, "go.etcd.io/etcd/server/v3"}.build("etcd-" + release)
	})
}

// Former returns the path of the server of a former release: "3.4", "3.5", "3.6" or a key of
// patchReleases.
func Former(t testing.TB, release string) string {
	t.Helper()
	if release == "3.4" {
		return OldEtcd(t)
	}
	if build, ok := patchReleases[release]; ok {
		if err := build(); err != nil {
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
