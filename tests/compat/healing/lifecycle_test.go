package healing

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kvorum/tests/compat/alerts"
	"kvorum/tests/compat/peers"
)

const (
	recoveryBump  = 1_000_000_000
	recoveryFlags = " --yes"
)

// lifecycle is a fleet with the facts that its checks carry from one stage to the next.
type lifecycle struct {
	*fleet
	rules     alerts.Rules
	changes   []int64  // The uncompacted revisions that have changed a key under /app/.
	timelines []string // The timelines that the status has named, oldest first.
}

func TestFleetLivesThroughRefreshCrashAndBothRecoveries(t *testing.T) {
	l := &lifecycle{rules: alerts.Load(t), fleet: startFleet(t, 13)}
	for _, stage := range []struct {
		name      string
		run       func()
		timelines int
	}{
		{"founding", func() {}, 1},
		{"refresh", l.refresh, 1},
		{"crash", l.crash, 1},
		{"quorum-loss", l.loseQuorum, 2},
		{"total-loss", l.loseEverything, 3},
	} {
		t.Log("stage", stage.name)
		stage.run()
		awaitVoters(t, l.live...)
		l.writes.awaitProgress()
		l.checkWrites()
		l.checkHistory(stage.name)
		l.checkStatus()
		l.checkBackup(stage.timelines)
		l.checkAlerts()
	}
}

// refresh terminates each host as soon as its successor is alive and its termination hook returns.
func (l *lifecycle) refresh() {
	for _, old := range slices.Clone(l.live) {
		l.boot()
		l.run(old, l.manual("auto-join.md", "kvorumctl drain"))
		l.terminate(old)
	}
}

func (l *lifecycle) crash() {
	l.boot().awaitWaiting("cluster_full")
	leader, _ := l.leader()
	l.cutPower(leader)
	l.terminate(leader)
}

// loseQuorum spares the leader, which has every acknowledged write.
func (l *lifecycle) loseQuorum() {
	_, command, _ := strings.Cut(l.manual("quorum-loss.md", "kvorumutl recover-quorum"), "root@$host ")
	command += recoveryFlags
	l.refused(l.live[0], command, "a quorum exists")
	survivor, others := l.leader()
	l.terminate(others...)
	l.boot()
	l.refused(l.boot(), recoverFromBackup+recoveryFlags, "has data")
	l.await(survivor, "! kvorumctl status", "quorum")
	l.recoverOn(survivor, command)
}

const recoverFromBackup = "kvorumutl recover-from-backup --data-dir /var/lib/kvorum/data"

func (l *lifecycle) loseEverything() {
	old := l.live
	before := old[0].header()
	command := recoverFromBackup
	chosen := command + " --timeline " + l.timeline()

	// To a host that is cut off, a running cluster looks like a lost one.
	l.network.Part(l.hostsOf(old...), l.network.Hosts[len(l.members):][:1])
	host := l.boot()
	l.refused(host, chosen+recoveryFlags, "still being written")

	backedUp := l.awaitBackup()
	l.terminate(old...)
	l.network.Heal()
	l.boot()
	l.boot().awaitWaiting("cluster_exists")
	l.publish(append(slices.Clone(l.live), old[0])...)
	l.refused(host, command+recoveryFlags, "set --timeline")
	l.refused(host, chosen, l.hostsOf(old[0])[0].IP) // It names the host, and lacks a confirmation.
	output := l.recoverOn(host, chosen+recoveryFlags)

	match := regexp.MustCompile(`revision (\d+) bumped`).FindStringSubmatch(output)
	if match == nil {
		l.t.Fatal("the command does not name the restored revision")
	}
	restored, err := strconv.ParseInt(match[1], 10, 64)
	peers.Must(l.t, err)
	if now := host.header(); restored < backedUp || now.ClusterId == before.ClusterId {
		l.t.Fatalf("%v starts from revision %d; want a new ID and revision %d", now, restored, backedUp)
	}
	l.writes.mu.Lock()
	maps.DeleteFunc(l.writes.acknowledged, func(_ string, write acknowledgement) bool {
		return write.ClusterId == before.ClusterId && write.Revision > restored
	})
	l.writes.mu.Unlock()
	awaitVoters(l.t, l.live...)

	// An old member returns after all.
	old[0].Launch()
	spare := l.boot()
	l.publish(append(slices.Clone(l.live), old[0])...)
	l.await(host, "! kvorumctl status", "different_clusters")
	l.terminate(old[0])
	spare.awaitWaiting("cluster_full")
	l.terminate(spare)
}

// recoverOn runs a recovery with a bump, during which the host must pass the group's health check.
func (l *lifecycle) recoverOn(m *member, command string) (output string) {
	l.t.Helper()
	healthCheck := l.manual("auto-join.md", "/livez")
	done := make(chan error, 1)
	go func() {
		var err error
		output, err = l.shell(m, command)
		done <- err
	}()
	tick := time.NewTicker(time.Second / 2)
	defer tick.Stop()
	// The port closes for an instant when it changes hands, so one check may fail.
	for failed := false; len(done) == 0; <-tick.C {
		text, err := l.shell(m, healthCheck)
		if err != nil && failed {
			l.t.Errorf("%s has failed two health checks in a row: %v: %s", m.Name, err, text)
		}
		failed = err != nil
	}
	err := <-done
	l.t.Logf("$ %s\n%s", command, output)
	peers.Must(l.t, err)
	last := slices.Max(l.changes)
	revision := m.header().Revision
	_, err = once(m.Range, &pb.RangeRequest{Key: []byte("key"), Revision: last, Serializable: true})
	if revision < last+recoveryBump || !strings.Contains(fmt.Sprint(err), "compacted") {
		l.t.Fatalf("after the bump, the revision is %d, and a read at %d returns %v", revision, last, err)
	}
	l.changes = nil
	return output
}

func (l *lifecycle) timeline() string { return l.timelines[len(l.timelines)-1] }

// awaitBackup waits until the current revision is restorable, and returns it.
func (l *lifecycle) awaitBackup() int64 {
	revision := retry(l.t, l.live[0].Put, &pb.PutRequest{Key: []byte("key")}).Header.Revision
	peers.Eventually(l.t, func() string {
		if leader, _ := l.leader(); leader.metric("kvorum_backup_revision") < float64(revision) {
			return fmt.Sprintf("revision %d is not in the backup", revision)
		}
		return ""
	})
	return revision
}

func (l *lifecycle) decode(output string, into any) {
	l.t.Helper()
	if err := json.Unmarshal([]byte(output), into); err != nil {
		l.t.Fatalf("%v: %s", err, output)
	}
}

func (l *lifecycle) checkWrites() {
	l.writes.mu.Lock()
	writes := maps.Clone(l.writes.acknowledged)
	l.writes.mu.Unlock()
	for _, m := range l.live {
		all := retry(l.t, m.Range, &pb.RangeRequest{Key: []byte(loadPrefix), RangeEnd: []byte(loadPrefixEnd)})
		revisions := map[string]int64{}
		for _, kv := range all.Kvs {
			revisions[string(kv.Value)] = kv.ModRevision
		}
		for key, write := range writes {
			if revisions[key] != write.Revision {
				l.t.Fatalf("%s was acknowledged with %v; %s has it at %d", key, write, m.Name, revisions[key])
			}
		}
		if !retry(l.t, m.AuthStatus, &pb.AuthStatusRequest{}).Enabled {
			l.t.Fatalf("%s has lost its authentication", m.Name)
		}
	}
	l.t.Logf("all %d acknowledged writes are on every member", len(writes))
}

// checkHistory writes through each member and deletes those keys. The history must have these
// changes with their user, and also the changes through former members. Its undo command must work.
func (l *lifecycle) checkHistory(stage string) {
	prefix, host, earlier := "/app/"+stage+"/", l.live[0], len(l.changes)
	for _, m := range l.live {
		put := retry(l.t, m.Put, &pb.PutRequest{Key: []byte(prefix + m.Name), Value: []byte(stage)})
		l.changes = append(l.changes, put.Header.Revision)
	}
	retry(l.t, host.DeleteRange, &pb.DeleteRangeRequest{Key: []byte(prefix), RangeEnd: []byte(prefix + "~")})
	var history struct {
		Changes []struct {
			Revision int64
			Audit    struct{ User string }
		}
		Undo []struct{ Command string }
	}
	command := "kvorumctl history --prefix /app/ --limit 1000 -w json"
	bumped := host.header().Revision > recoveryBump
	if bumped {
		command += " || [ $? = 10 ]"
	}
	output := l.run(host, command)
	// Only former members had records of the changes that the bump has compacted.
	if bumped && !strings.Contains(output, "removed member") && !strings.Contains(output, "before the log") {
		l.t.Fatalf("the history reports no gap: %s", output)
	}
	l.decode(output, &history)
	users := map[int64]string{}
	for _, change := range history.Changes {
		users[change.Revision] = change.Audit.User
	}
	for i, revision := range l.changes {
		if user, listed := users[revision]; !listed || (i >= earlier && user != "root") {
			l.t.Fatalf("the history lacks revision %d or its user: %s", revision, output)
		}
	}
	if len(history.Undo) == 0 {
		l.t.Fatalf("the history cannot undo the delete: %s", output)
	}
	l.run(host, history.Undo[0].Command+" --yes")
	for _, m := range l.live {
		host.expectValue(prefix+m.Name, stage)
	}
}

func (l *lifecycle) checkStatus() {
	l.awaitBackup()
	peers.Eventually(l.t, func() string {
		var status struct {
			Health string
			Backup struct{ Timeline string }
		}
		output, err := l.shell(l.live[0], "kvorumctl status -w json")
		if err != nil || json.Unmarshal([]byte(output), &status) != nil || status.Health != "healthy" {
			return fmt.Sprintf("the status is not healthy (%v): %s", err, output)
		}
		l.timelines = slices.Compact(append(l.timelines, status.Backup.Timeline))
		return ""
	})
}

// checkBackup restores the backup as the manual does, and compares it with every member.
func (l *lifecycle) checkBackup(timelines int) {
	host, revision := l.live[0], l.awaitBackup()
	var list struct{ Timelines []struct{ Gaps []any } }
	output := l.run(host, `kvorumutl backup list "$url" -w json`)
	l.decode(output, &list)
	if len(list.Timelines) != timelines || len(l.timelines) != timelines ||
		len(list.Timelines[timelines-1].Gaps) > 0 {
		l.t.Fatalf("the cluster has used %v; want %d timelines and no gap: %s", l.timelines, timelines, output)
	}
	_, restore, _ := strings.Cut(l.manual("restore.md", `kvorumutl backup restore "$url"`), "\n")
	l.run(host, "timeline="+l.timeline()+"\n"+restore)
	var restored struct{ Hash uint32 }
	l.decode(l.run(host, fmt.Sprint("kvorumutl hashkv backup.db -w json --rev ", revision)), &restored)
	peers.Must(l.t, os.Remove(l.path("backup.db")))
	for _, m := range l.live {
		if own := retry(l.t, m.HashKV, &pb.HashKVRequest{Revision: revision}); own.Hash != restored.Hash {
			l.t.Fatalf("the backup has the hash %d, and %s has %v", restored.Hash, m.Name, own)
		}
	}
	l.run(host, `kvorumutl backup verify "$url" --key-file keys --record`)
}

func (l *lifecycle) checkAlerts() {
	scrape := func() alerts.Scrape {
		s := alerts.Scrape{}
		for _, m := range l.live {
			_, metrics := m.get("/metrics")
			s.Add(m.Name, "up 1\n"+metrics)
		}
		return s
	}
	peers.Eventually(l.t, func() string {
		before := scrape()
		l.writes.awaitProgress()
		if err := l.rules.Judge(before, scrape()); err != nil {
			return err.Error()
		}
		return ""
	})
}
