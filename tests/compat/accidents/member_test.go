package accidents

import (
	"cmp"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"kvorum/tests/compat/accidents/volumes"
	"kvorum/tests/compat/cluster/netns"
	"kvorum/tests/compat/slowdisk"
)

// disk is a mount point of a host, and the volume that belongs there.
type disk struct {
	mountPoint string
	volume     *volumes.Volume
	dirName    string // If it is set, the member uses it instead of subdirectory.
}

// subdirectory is the name of the directory that a member uses on each of its volumes.
const subdirectory = "kvorum"

// dir returns the path that the member's flags name.
func (d *disk) dir() string { return filepath.Join(d.mountPoint, cmp.Or(d.dirName, subdirectory)) }

// dirOnVolume returns a path to the same directory that no mount at the mount point affects.
func (d *disk) dirOnVolume() string {
	return filepath.Join(d.volume.Root, cmp.Or(d.dirName, subdirectory))
}

// member is a host with its disks and its server process.
type member struct {
	name       string
	host       *netns.Host
	advertised string // The IP address in its URLs. A clone has that of its original.
	data       *disk
	wal        *disk // The same as data, unless the WAL has its own volume.
	audit      *disk // nil without an audit log.
	clockFile  string
	conn       *grpc.ClientConn
	log        serverLog

	program    string   // The server binary, or "" for the one under test.
	extraFlags []string // They override the flags that all members share.
	extraEnv   []string
	launcher   []string // A command that executes the server, for example as another user.
	// syncs delays the syncs of the server, if it is set.
	syncs *slowdisk.Disk

	mayFound bool // The flags allow the member to found a cluster.
	process  *os.Process
	exited   chan struct{} // It is closed when the process has exited.
	exitCode int           // It is valid once exited is closed, and -1 after a signal.
}

func (tr *trial) newMember(name string, host *netns.Host) *member {
	home, err := os.MkdirTemp(tr.rootFS.Root, name+"-")
	tr.must(err)
	newDisk := func(name string) *disk {
		d := &disk{mountPoint: filepath.Join(home, name), volume: volumes.New(tr)}
		d.volume.Mount(d.mountPoint)
		return d
	}
	m := &member{name: name, host: host, advertised: host.IP, data: newDisk("data"), conn: dial(tr, host.IP)}
	m.wal = m.data
	if tr.separateWAL {
		m.wal = newDisk("wal")
	}
	if tr.strictAudit {
		m.audit = newDisk("audit")
	}
	if tr.clockSteps {
		m.clockFile = filepath.Join(home, "clock")
		tr.must(os.WriteFile(m.clockFile, make([]byte, 8), 0o600))
	}
	// Cleanups run in reverse order, so every volume has been thawed before this one runs.
	tr.Cleanup(func() { tr.kill(m) })
	return m
}

func (m *member) String() string            { return m.name }
func (m *member) clientURL() string         { return "http://" + m.host.IP + ":2379" }
func (m *member) peerURL() string           { return "http://" + m.advertised + ":2380" }
func (m *member) kv() pb.KVClient           { return pb.NewKVClient(m.conn) }
func (m *member) cluster() pb.ClusterClient { return pb.NewClusterClient(m.conn) }

// setClock sets the offset of the members' wall clocks from the true time.
func (tr *trial) setClock(offset time.Duration, members ...*member) {
	tr.Helper()
	for _, m := range members {
		file, err := os.OpenFile(m.clockFile, os.O_WRONLY, 0) // The member has mapped the file.
		tr.must(err)
		tr.must(errors.Join(binary.Write(file, binary.NativeEndian, int64(offset.Seconds())), file.Close()))
	}
}

// disks returns the disks that hold the member's data.
func (m *member) disks() []*disk { return slices.Compact([]*disk{m.data, m.wal}) }

// volumes returns the volumes of those disks.
func (m *member) volumes() []*volumes.Volume {
	return slices.Compact([]*volumes.Volume{m.data.volume, m.wal.volume})
}

// walDir returns the directory of the WAL segments.
func (m *member) walDir() string {
	if m.wal != m.data {
		return m.wal.dir()
	}
	return filepath.Join(m.data.dir(), "member", "wal")
}

// walFlag returns the --wal-dir flag, if the member needs it.
func (m *member) walFlag() []string {
	if m.wal != m.data {
		return []string{"--wal-dir=" + m.wal.dir()}
	}
	return nil
}

func (m *member) running() bool {
	select {
	case <-m.exited:
		return false
	default:
		return m.process != nil
	}
}

func names(members []*member) []string {
	var result []string
	for _, m := range members {
		result = append(result, m.name)
	}
	return result
}

// snapshot returns a copy of the member's volumes at one point in time.
func (tr *trial) snapshot(m *member) []*volumes.Volume { return volumes.Snapshot(m.volumes()...) }

// revert kills the member, and replaces its volumes with a snapshot.
func (tr *trial) revert(m *member, snapshot []*volumes.Volume) {
	tr.Helper()
	tr.kill(m)
	for i, d := range m.disks() {
		tr.replaceVolume(d, snapshot[i])
	}
}

// replaceVolume mounts another volume at the disk's mount point, and returns the former one.
func (tr *trial) replaceVolume(d *disk, volume *volumes.Volume) *volumes.Volume {
	former := d.volume
	volumes.Unmount(tr, d.mountPoint)
	volume.Mount(d.mountPoint)
	d.volume = volume
	return former
}
