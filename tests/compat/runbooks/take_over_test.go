package runbooks

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"kvorum/tests/compat/peers"
	"kvorum/tests/compat/runbooks/machines"
)

// writeFile returns a command that creates a file with exactly this content.
func writeFile(path, content string) string {
	return fmt.Sprintf("mkdir -p %s; printf %%s '%s' >%s\n", filepath.Dir(path), strings.ReplaceAll(content, "'", `'\''`), path)
}

func TestTakeOverEtcd(t *testing.T) {
	t.Parallel()
	const (
		unit   = "/etc/systemd/system/etcd.service"
		dropIn = unit + ".d/override.conf"
		data   = "/var/lib/etcd/default"
	)
	m := machines.New(t, 1)
	m.Install("take-over-etcd", filepath.Join(peers.SourceRoot(), "deploy", "debian", "take-over-etcd"))
	m.Run(1, "echo ETCD_DATA_DIR="+data+` >/etc/default/etcd
		systemctl start etcd; `+versionDecided+`etcdctl put kept 1; systemctl stop etcd
		mv `+data+" original")
	reset := "rm -rf /var/lib/kvorum " + data + " " + unit + "* /etc/default/etcd; : >/etc/default/kvorum\n" +
		"cp -a original " + data + "\n"

	for _, c := range []struct {
		name, setup string
		want        []string
	}{
		{
			name: "Debian's environment file and a drop-in",
			setup: writeFile("/etc/default/etcd", "ETCD_NAME = m1 \r\nETCD_CORS=http://a:80,\\\nhttp://b:80\r\n"+
				"ETCD_INITIAL_CLUSTER_TOKEN=' a\\b\" '\nDAEMON_ARGS=--snapshot-count 77\n") +
				writeFile(dropIn, "[Service]\nEnvironment=ETCD_MAX_WALS=7 GOMAXPROCS=3 GOGC=50"),
			want: []string{"ETCD_CORS=http://a:80,http://b:80", `ETCD_INITIAL_CLUSTER_TOKEN=" a\\b\" "`,
				"ETCD_MAX_WALS=7", "ETCD_NAME=m1", "ETCD_SNAPSHOT_COUNT=77", "GOMAXPROCS=3"},
		},
		{
			name: "a custom unit with substitutions",
			setup: writeFile(unit, "[Service]\r\nEnvironment=ETCD_MAX_WALS=1\r\nEnvironment=\r\n"+
				"Environment = \"ETCD_NAME=100%%H\"\r\nEnvironmentFile=-/etc/%p-*.env\r\n"+
				"ExecStart=/usr/bin/etcd --data-dir "+data+" \\\r\n# --max-wals 2 \\\r\n"+
				"  --initial-cluster-token=${TOKEN}$$ --snapshot-count 5\r\n") +
				writeFile("/etc/etcd-a.env", "TOKEN=a&b${OTHER}\nOTHER=c\n"),
			want: []string{`ETCD_INITIAL_CLUSTER_TOKEN="a&b\${OTHER}\$"`, "ETCD_NAME=100%H", "ETCD_SNAPSHOT_COUNT=5"},
		},
		{
			name: "values that begin with a dash, after a boolean flag",
			setup: writeFile("/etc/default/etcd", "ETCD_NAME=m1\n"+
				"DAEMON_ARGS=--enable-pprof --quota-backend-bytes -1 --initial-cluster-token --a\n"),
			want: []string{"ETCD_ENABLE_PPROF=true", "ETCD_INITIAL_CLUSTER_TOKEN=--a", "ETCD_NAME=m1",
				"ETCD_QUOTA_BACKEND_BYTES=-1"},
		},
		{
			name:  "an export line, which systemd did not pass to etcd",
			setup: writeFile("/etc/default/etcd", "ETCD_NAME=m1\nexport ETCD_DATA_DIR=/srv/unused\n"),
			want:  []string{"ETCD_NAME=m1"},
		},
		{
			name: "a WAL directory inside the data directory",
			setup: "mv " + data + "/member/wal " + data + "/log\n" +
				writeFile("/etc/default/etcd", "ETCD_NAME=m1\nETCD_WAL_DIR="+data+"/log\n"),
			want: []string{"ETCD_NAME=m1", "ETCD_WAL_DIR=/var/lib/kvorum/data/log"},
		},
	} {
		if out := m.Run(1, reset+c.setup+"take-over-etcd"); strings.Contains(out, "missing hash") {
			t.Errorf("%s: needless warning:\n%s", c.name, out)
		}
		got := m.Run(1, "grep -E '^(ETCD_|GO)' /etc/default/kvorum | grep -vx ETCD_DATA_DIR=/var/lib/kvorum/data")
		if want := strings.Join(c.want, "\n") + "\n"; got != want {
			t.Errorf("%s: got\n%swant\n%s", c.name, got, want)
		}
	}
	if kept := m.Run(1, "systemctl start kvorum; etcdctl get kept; systemctl stop kvorum"); kept != "kept\n1\n" {
		t.Errorf("kvorum serves %q", kept)
	}

	m.Run(1, reset+"mv "+data+"/member/wal '/srv/my 100% wal'\n"+
		writeFile("/etc/default/etcd", "ETCD_WAL_DIR=/srv/my 100% wal\n")+`take-over-etcd
		grep -Fx 'RequiresMountsFor="/srv/my 100%% wal"' /etc/systemd/system/kvorum.service.d/etcd-data.conf
		grep -Fx 'ReadWritePaths="/srv/my 100%% wal"' /etc/systemd/system/kvorum.service.d/etcd-data.conf`)

	out, err := m.Try(1, reset+writeFile("/etc/default/etcd", "\nETCD_NAME=$(hostname)\n")+"take-over-etcd")
	if err == nil || !strings.Contains(out, "/etc/default/etcd:2: ") || !strings.Contains(out, "systemctl stop etcd && ") {
		t.Errorf("want the line of the command substitution and the next step: %v\n%s", err, out)
	}
	m.Run(1, "diff -r original "+data+"; test ! -s /etc/default/kvorum")

	// After a manual migration, snap/db may be kvorum's own.
	m.Run(1, reset+writeFile("/etc/default/kvorum", "ETCD_DATA_DIR="+data+"\nETCD_SNAP_DB_ON_STOP=true\n")+
		"chown -R kvorum: /var/lib/etcd; systemctl start kvorum; etcdctl get kept; systemctl stop kvorum")
	if out, err := m.Try(1, "take-over-etcd"); err == nil || !strings.Contains(out, "kvorum has already run on") {
		t.Errorf("want a refusal of kvorum's directory: %v\n%s", err, out)
	}
	m.Run(1, "test -f "+data+"/member/snap/db")
}
