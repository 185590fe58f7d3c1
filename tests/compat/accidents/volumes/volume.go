package volumes

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"kvorum/tests/compat/peers"
)

// The images are sparse. An empty volume is well above the thresholds of the low-space warnings.
const (
	imageBytes = 2 << 30
	inodes     = 4096
)

// Volume is a file system that lasts until the end of its test.
type Volume struct {
	// Root is a path at which the volume is always mounted, whatever happens to its other mounts.
	Root string

	t     testing.TB
	image string
}

// emptyImage returns the path of a formatted image, which is created once.
var emptyImage = sync.OnceValues(func() (string, error) {
	image := filepath.Join(workspace, fmt.Sprintf("empty-%d", os.Getpid()))
	return image, run("mkfs.ext4", "-q", "-b", "4096", "-m", "0", "-N", strconv.Itoa(inodes), "-J", "size=4",
		"-O", "^resize_inode", "-E", "lazy_journal_init=1,nodiscard", image, strconv.Itoa(imageBytes>>10)+"k")
})

// New returns an empty volume.
func New(t testing.TB) *Volume {
	t.Helper()
	peers.Must(t, Available())
	image, err := emptyImage()
	peers.Must(t, err)
	return fromImage(t, image)
}

// fromImage mounts a copy of the image.
func fromImage(t testing.TB, source string) *Volume {
	t.Helper()
	dir, err := os.MkdirTemp(workspace, "volume-")
	peers.Must(t, err)
	v := &Volume{Root: filepath.Join(dir, "root"), t: t, image: filepath.Join(dir, "image")}
	t.Cleanup(func() {
		unix.Unmount(v.Root, unix.MNT_DETACH) // Fails only if the mount below did.
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	peers.Must(t, os.Mkdir(v.Root, 0o700))
	peers.Must(t, CopyFile(source, v.image))
	// mount(8) sets the loop device's autoclear flag.
	peers.Must(t, run("mount", "-n", "-t", "ext4", "-o", "loop,noatime,noinit_itable", v.image, v.Root))
	return v
}

// Mount also mounts the volume at path, over whatever is there.
func (v *Volume) Mount(path string) {
	v.t.Helper()
	peers.Must(v.t, os.MkdirAll(path, 0o700))
	peers.Must(v.t, unix.Mount(v.Root, path, "", unix.MS_BIND, ""))
}

// Unmount detaches the topmost mount at path, as `umount --lazy` does. Open files stay usable.
func Unmount(t testing.TB, path string) {
	t.Helper()
	peers.Must(t, unix.Unmount(path, unix.MNT_DETACH))
}

// Snapshot returns copies of the volumes at one point in time, as a VM snapshot does.
func Snapshot(originals ...*Volume) []*Volume {
	for _, v := range originals {
		defer v.Freeze()()
	}
	var copies []*Volume
	for _, v := range originals {
		copies = append(copies, fromImage(v.t, v.image))
	}
	return copies
}

func run(program string, args ...string) error {
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %q: %w: %s", program, args, err, out)
	}
	return nil
}
