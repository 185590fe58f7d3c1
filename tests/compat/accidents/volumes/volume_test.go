package volumes

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"kvorum/tests/compat/peers"
)

func TestMain(m *testing.M) {
	os.Exit(Run(filepath.Join(peers.SourceRoot(), "build", "accidents", "mnt"), m.Run))
}

func newOrSkip(t *testing.T) *Volume {
	t.Helper()
	if err := Available(); err != nil {
		t.Skip(err)
	}
	return New(t)
}

func write(v *Volume, name string) error {
	return os.WriteFile(filepath.Join(v.Root, name), make([]byte, 1<<20), 0o600)
}

func has(v *Volume, name string) bool {
	_, err := os.Stat(filepath.Join(v.Root, name))
	return err == nil
}

func TestSnapshotHasOnlyEarlierWrites(t *testing.T) {
	v := newOrSkip(t)
	peers.Must(t, write(v, "before"))
	snapshot := Snapshot(v)[0]
	peers.Must(t, write(v, "after"))
	if !has(snapshot, "before") || has(snapshot, "after") {
		t.Errorf("before: %t, after: %t", has(snapshot, "before"), has(snapshot, "after"))
	}
}

func TestFaultsFailWritesUntilTheyAreRepaired(t *testing.T) {
	v := newOrSkip(t)
	for name, fill := range map[string]func() func(){"blocks": v.FillBlocks, "inodes": v.FillInodes} {
		release := fill()
		if err := write(v, name); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("a write without free %s returned %v", name, err)
		}
		release()
		peers.Must(t, write(v, name))
	}
	// A freeze syncs the volume. Otherwise, the failure could undo the removal of a filler.
	thaw := v.Freeze()
	thaw()
	afterReboot := v.Fail()
	if err := write(v, "failed"); !errors.Is(err, syscall.EIO) {
		t.Errorf("a write to a failed volume returned %v", err)
	}
	peers.Must(t, write(afterReboot(), "rebooted"))
}

// The test runs itself as a victim, which freezes a volume under a writer and is then killed.
func TestKilledRunLeavesNoLoopDevice(t *testing.T) {
	const victimEnv = "KVORUM_TEST_VOLUMES_VICTIM"
	if os.Getenv(victimEnv) != "" {
		v := New(t)
		v.Freeze()
		writer := exec.Command("touch", filepath.Join(v.Root, "blocked"))
		peers.Must(t, writer.Start())
		fmt.Println(filepath.Base(filepath.Dir(v.image)))
		t.Fatalf("the writer was not blocked: %v", writer.Wait())
	}
	if err := Available(); err != nil {
		t.Skip(err)
	}
	victim := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	victim.Env = append(os.Environ(), victimEnv+"=1", stageEnv+"=")
	victim.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	stdout, err := victim.StdoutPipe()
	peers.Must(t, err)
	peers.Must(t, victim.Start())
	name, _ := bufio.NewReader(stdout).ReadString('\n')
	name = strings.TrimSpace(name)
	device := loopDeviceOf(name)
	peers.Must(t, syscall.Kill(-victim.Process.Pid, syscall.SIGKILL))
	victim.Wait()
	if device == "" {
		t.Fatalf("the victim has no loop device; it printed %q", name)
	}
	peers.Eventually(t, func() string { return loopDeviceOf(name) })
}

// loopDeviceOf returns the sysfs entry of the loop device of the named volume, or "".
func loopDeviceOf(name string) string {
	entries, _ := filepath.Glob("/sys/block/loop*/loop/backing_file")
	for _, entry := range entries {
		if backing, _ := os.ReadFile(entry); strings.Contains(string(backing), "/"+name+"/") {
			return entry
		}
	}
	return ""
}
