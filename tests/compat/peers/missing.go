package peers

import (
	"os"
	"path/filepath"
	"testing"
)

// Missing skips the test because a tool is not installed. If $CI is set, the test fails instead.
func Missing(t testing.TB, tool string) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatalf("missing: %s", tool)
	}
	t.Skipf("missing: %s", tool)
}

// Helper returns the path of a file that tests/compat/CMakeLists.txt builds, or calls Missing.
func Helper(t testing.TB, name string) string {
	t.Helper()
	path := filepath.Join(SourceRoot(), "build", "release", "tests", "compat", name)
	if _, err := os.Stat(path); err != nil {
		Missing(t, path+": ./dev build")
	}
	return path
}
