package accidents

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// This file checks what a cluster reports about its backup.

// backupAlertConditions maps a metric to the condition of its shipped alert. The alert on the age
// is left out, because no trial waits that long.
var backupAlertConditions = map[string]func(value float64) bool{
	"kvorum_backup_key_mismatch":       func(v float64) bool { return v > 0 },
	"kvorum_backup_recent_gap":         func(v float64) bool { return v > 0 },
	"kvorum_backup_target_shared":      func(v float64) bool { return v > 0 },
	"kvorum_backup_time_ahead_seconds": func(v float64) bool { return v > 3600 },
	"kvorum_backup_timeline_forked":    func(v float64) bool { return v > 0 },
	"kvorum_backup_timeline_vanished":  func(v float64) bool { return v > 0 },
}

// failuresMetric raises an alert only if it keeps growing.
const failuresMetric = "kvorum_backup_failures_total"

func (bt *backupTrial) backupStatus() statusReport {
	bt.Helper()
	status, err := bt.runStatus()
	bt.must(err)
	return status
}

func backupFindings(status statusReport) []string {
	return slices.DeleteFunc(slices.Clone(status.findings), func(code string) bool {
		return !strings.HasPrefix(code, "backup-")
	})
}

// backupSeries returns the series of all members that meet one of the conditions.
func (bt *backupTrial) backupSeries(conditions map[string]func(float64) bool) []string {
	var series []string
	for _, m := range bt.members {
		_, metrics := get(m, "/metrics", scrapeTimeout)
		series = append(series, seriesMeeting(conditions, metrics)...)
	}
	return series
}

// awaitTimelineKnown waits until every member has found the timeline. A leader that has never known
// a timeline cannot report its loss.
func (bt *backupTrial) awaitTimelineKnown() {
	bt.Helper()
	known := map[string]func(float64) bool{"kvorum_backup_revision": func(v float64) bool { return v > 0 }}
	bt.await("every member to find the timeline", func() error {
		if count := len(bt.backupSeries(known)); count < bt.size {
			return fmt.Errorf("only %d have", count)
		}
		return nil
	})
}

// expectBackupAlarm waits until the status has one of the findings, and a metric would raise an alert.
// Both must last, because an alert ignores a short report.
func (bt *backupTrial) expectBackupAlarm(findings ...string) {
	bt.Helper()
	bt.endangered = true
	conditions := maps.Clone(backupAlertConditions)
	if slices.Contains(findings, "backup-failing") {
		conditions[failuresMetric] = func(v float64) bool { return v >= 3 }
	}
	var status statusReport
	var alerts []string
	bt.await(fmt.Sprint("a report of ", findings), func() error {
		for range agreeingObservations {
			bt.letPass(2 * pollInterval)
			status, alerts = bt.backupStatus(), bt.backupSeries(conditions)
			found := slices.ContainsFunc(findings, func(code string) bool { return slices.Contains(status.findings, code) })
			if !found || len(alerts) == 0 {
				return fmt.Errorf("false healthy: the status is %+v, and the alerts are %v", status, alerts)
			}
		}
		return nil
	})
	bt.note("status finds %v, and the alerts are %v", status.findings, alerts)
}

// expectNoBackupAlarm waits until neither the status nor a metric reports a problem of the backup.
func (bt *backupTrial) expectNoBackupAlarm() {
	bt.Helper()
	bt.await("the end of all reports about the backup", func() error {
		findings, alerts := backupFindings(bt.backupStatus()), bt.backupSeries(backupAlertConditions)
		if len(findings)+len(alerts) > 0 {
			return fmt.Errorf("false alarm: status finds %v, and the alerts are %v", findings, alerts)
		}
		return nil
	})
}

// followRemedies does what `kvorumctl status` recommends, until it has no finding about the backup.
func (bt *backupTrial) followRemedies() {
	bt.Helper()
	bt.setClock(0, bt.members...)
	bt.await("the remedies to work", func() error {
		bt.letPass(time.Second)
		status := bt.backupStatus()
		findings := backupFindings(status)
		has := func(code string) bool { return slices.Contains(findings, code) }
		for _, dir := range bt.glob(bt.target.mountPoint, "v1/*") {
			own := filepath.Base(dir) == status.backup.Timeline
			switch {
			case status.backup.Timeline == "" || has("backup-timelines-differ"): // The members are switching.
			case own && has("backup-time-ahead"), !own && has("backup-target-shared"):
				bt.moveAside(bt.target, dir)
			case own && (has("backup-timeline-forked") || has("backup-timeline-vanished")):
				bt.moveAside(bt.target, filepath.Join(dir, "notice"))
			}
		}
		if len(findings) > 0 {
			return fmt.Errorf("status finds %v", findings)
		}
		return nil
	})
	bt.disturbed = true
	bt.expectBackedUp()
}
