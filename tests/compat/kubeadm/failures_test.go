package kubeadm

import (
	"testing"
)

// crash kills the kubelet, containerd and all containers with their shims. Unlike a power loss, it
// keeps the page cache.
func (n *node) crash() {
	n.t.Helper()
	n.run(`set -e
tasks=$(ctr -n k8s.io tasks list | awk '$3 == "RUNNING" {print $2}')
shims=$(ps -o ppid= $tasks | sort -u)
touch /run/crashed
rm /run/kubelet.wanted
for pid in $(cat /run/{kubelet,containerd}.pid) $tasks $shims; do kill -KILL "$pid" || true; done`)
}

// boot restarts a node after a crash.
func (n *node) boot() {
	n.t.Helper()
	n.run("rm /run/crashed && systemctl start kubelet")
}

// hangShare blocks every access to the backup's file system, like an NFS server that is down. It
// mounts a FUSE file system whose server never responds.
func (n *node) hangShare() {
	n.t.Helper()
	n.run(`set -e
exec 3<>/dev/fuse
mount -cin -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 hung /mnt/backup/shared
sleep infinity >/dev/null 2>&1 &
echo $! >fuse.pid`)
}

func (n *node) resumeShare() {
	n.t.Helper()
	n.run(`kill "$(cat fuse.pid)" && umount -cl /mnt/backup/shared`)
}

func TestOnNodeFailuresOfThreeMembers(t *testing.T) {
	archive, share := imageArchive(t), t.TempDir()
	current := findKubernetes(t, "api")
	first := startNode(t, 1, share)
	m, tag := first.manual, first.prepare(archive)
	first.initializeWithFeatures(current, tag)
	join := func(number int) *node {
		n := startNode(t, number, share)
		n.prepareToJoin(first, archive, current)
		// The data directory is a volume of its own.
		n.run("mkdir -p volume/lost+found /var/lib/etcd && mount --bind volume /var/lib/etcd")
		n.run(first.joinCommand() + withPatches)
		return n
	}
	second, third := join(2), join(3)
	first.expectMembers(3, "kvorum")
	w := deployWorkload(first)
	w.containers = ""

	w.step("restart all nodes while the backup's file system hangs", func() {
		nodes := []*node{first, second, third}
		for _, n := range nodes {
			n.hangShare()
			n.crash()
		}
		for _, n := range nodes {
			n.boot()
		}
		first.eventually("etcdctl endpoint health --cluster")
		first.expectFinding("backup")
		for _, n := range nodes {
			n.resumeShare()
		}
		first.expectMembers(3, "kvorum")
	})
	var fourth *node
	w.step("replace a dead node", func() {
		third.crash()
		first.run(set(t, m.removeNode, "name", third.name))
		fourth = join(4)
		first.expectMembers(3, "kvorum")
	})

	first.createSnapshot()
	first.run("kubectl -n shop delete order/first secret/password service/web")
	first.restore(second, fourth)
	w.step("resume after the restore", func() {
		first.expectMembers(3, "kvorum")
		first.eventually("kvorumutl backup verify file:///mnt/backup/shared/kvorum " +
			"--key-file keys --record")
	})
}
