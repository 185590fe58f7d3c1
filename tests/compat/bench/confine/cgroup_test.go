package confine

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestAProgramStartsInsideItsCgroup(t *testing.T) {
	if parent, err := OwnCgroup(); err != nil || unix.Access(parent, unix.W_OK) != nil {
		t.Skip("the test requires a writable memory cgroup of version 1")
	}
	group, err := NewCgroup("test", 64<<20)
	if err != nil {
		t.Fatal(err)
	}
	command := group.Command("cat", "/proc/self/cgroup", filepath.Join(string(group), "memory.limit_in_bytes"))
	output, err := exec.Command(command[0], command[1:]...).Output()
	if err != nil || !strings.Contains(string(output), filepath.Base(string(group))+"\n") ||
		!strings.HasSuffix(string(output), "\n67108864\n") {
		t.Errorf("got %s, %v", output, err)
	}
	if kills, err := group.OOMKills(); kills != 0 || err != nil {
		t.Errorf("got %v kills, %v", kills, err)
	}
	if err := group.Remove(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(string(group)); err == nil {
		t.Errorf("%s remains", group)
	}
}
