package confine

// This file gives a member a small file system of its own.

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// Volume is the mount point of ext4 on a loop device. The empty value stands for no volume.
type Volume string

// NewVolume mounts an empty file system at path. It creates none for a size of 0.
func NewVolume(path string, size int64) (Volume, error) {
	if size == 0 {
		return "", nil
	}
	if err := os.MkdirAll(path, 0o755); err != nil {
		return "", err
	}
	image := path + ".img"
	defer os.Remove(image) // The loop device keeps it open until it is unmounted.
	for _, command := range [][]string{
		{"mkfs.ext4", "-q", "-b", "4096", "-m", "0", "-E", "lazy_journal_init=1", image, fmt.Sprintf("%dk", size>>10)},
		{"mount", "-n", "-o", "loop,noatime,noinit_itable", image, path},
	} {
		if output, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("a volume requires root and loop devices, or use --volume-mib 0: %s: %w: %s",
				command[0], err, bytes.TrimSpace(output))
		}
	}
	return Volume(path), nil
}

func (v Volume) Remove() error {
	if v == "" {
		return nil
	}
	return unix.Unmount(string(v), unix.MNT_DETACH)
}
