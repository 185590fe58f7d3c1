package main

// This file gives a member a small file system of its own.

import (
	"errors"
	"fmt"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// volume is the mount point of ext4 on a loop device. The empty value stands for no volume.
type volume string

// newVolume mounts an empty file system at path. It creates none for a size of 0.
func newVolume(path string, bytes int64) (volume, error) {
	if bytes == 0 {
		return "", nil
	}
	if err := os.MkdirAll(path, 0o755); err != nil {
		return "", err
	}
	image := path + ".img"
	defer os.Remove(image) // The loop device keeps it open until it is unmounted.
	for _, command := range [][]string{
		{"mkfs.ext4", "-q", "-b", "4096", "-m", "0", "-E", "lazy_journal_init=1", image, fmt.Sprintf("%dk", bytes>>10)},
		{"mount", "-n", "-o", "loop,noatime,noinit_itable", image, path},
	} {
		if output, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("a volume requires root and loop devices, or use --volume-mib 0: %s: %w: %s",
				command[0], err, lastLine(string(output)))
		}
	}
	return volume(path), nil
}

func (v volume) remove() error {
	if v == "" {
		return nil
	}
	return unix.Unmount(string(v), unix.MNT_DETACH)
}

// diskBytes returns the member's disk use. On a volume, that includes deleted files that are still open.
func (s *Server) diskBytes() (uint64, error) {
	if s.volume == "" {
		bytes, err := diskUse(s.dataDir())
		if errors.Is(err, os.ErrNotExist) {
			return 0, nil
		}
		return bytes, err
	}
	var stat unix.Statfs_t
	err := unix.Statfs(string(s.volume), &stat)
	return (stat.Blocks - stat.Bfree) * uint64(stat.Bsize), err
}
