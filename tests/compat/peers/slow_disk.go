package peers

import (
	"testing"

	"kvorum/tests/compat/slowdisk"
)

// SlowDisk returns a disk for Site.Disk, or skips the test if the kernel cannot delay syncs.
func SlowDisk(t testing.TB) *slowdisk.Disk {
	t.Helper()
	disk, err := slowdisk.New()
	if err != nil {
		Missing(t, err.Error())
	}
	t.Cleanup(disk.Close)
	return disk
}

// Disk returns the disk of the server's site.
func (s *Server) Disk() *slowdisk.Disk { return s.site.Disk }
