package accidents

import (
	"fmt"
	"time"
)

var backupClockAccidents = []backupAccident{
	{"clock-back", 0, clockStepsBack},
	{"clock-forward", 0, clockStepsForward},
	{"start-a-year-ahead", 0, startAYearAhead},
	{"restart-in-outage", 0, restartInOutage},
}

const aYear = 365 * 24 * time.Hour

func (bt *backupTrial) varyStep(options ...string) time.Duration {
	bt.Helper()
	step, err := time.ParseDuration(bt.vary("step", options...))
	bt.must(err)
	bt.clocksWrong = true
	return step
}

// clockStepsBack dates later writes and base snapshots before earlier ones.
func clockStepsBack(bt *backupTrial) {
	step := bt.varyStep("-2h", "-30s", "-9000h")
	bt.endangered = true
	if bt.vary("the members are", "running", "stopped") == "running" {
		bt.restartWith(frequentBases)
		bt.writeAndBackUp()
		bt.setClock(step, bt.members...)
	} else {
		bt.stopCluster()
		bt.setClock(step, bt.members...)
		bt.addFlags(bt.members, frequentBases)
		bt.start(bt.members...)
	}
	bt.writeAndBackUp()
	bt.accumulateBases(1)
	bt.expectBackedUp()
	bt.expectRestoresByTime()
	if step < -time.Hour {
		bt.expectBackupAlarm("backup-time-ahead")
	}
	if bt.vary("the clocks are", "left wrong", "corrected") == "corrected" {
		bt.setClock(0, bt.members...)
	}
}

// writeAhead writes while the clocks are ahead. A restore by time may go by those clocks, and then
// omits these writes.
func (bt *backupTrial) writeAhead() {
	bt.Helper()
	lowest := bt.moments[len(bt.moments)-1].revision
	bt.accumulateBases(3)
	bt.recordMoment().lowest = lowest
	bt.expectRetained()
	bt.expectBackedUp()
}

// clockStepsForward steps the clocks of running members, and later corrects them.
func clockStepsForward(bt *backupTrial) {
	bt.endangered = true
	bt.restartWith(frequentBases)
	bt.accumulateBases(1)
	bt.writeAndBackUp()
	bt.setClock(bt.varyStep("9000h", "2h", "30s"), bt.members...)
	bt.writeAhead()
	bt.setClock(0, bt.members...)
}

// startAYearAhead starts the members with clocks by which the whole backup has expired.
func startAYearAhead(bt *backupTrial) {
	bt.endangered, bt.clocksWrong = true, true
	bt.restartWith(frequentBases)
	bt.accumulateBases(1)
	bt.writeAndBackUp()
	for range 2 { // The second start finds objects that agree with its clock.
		bt.stopCluster()
		bt.setClock(aYear, bt.members...)
		bt.start(bt.members...)
		bt.accumulateBases(1)
	}
	if bt.size > 1 { // A new member has no record of the earlier time.
		fresh := bt.chooseVictims(oneFollower)[0]
		bt.replace(fresh)
		bt.write(bt.members, 1)
		bt.makeLeader(fresh)
	}
	bt.writeAhead()
	bt.setClock(0, bt.members...)
	bt.expectBackupAlarm("backup-time-ahead")
}

// restartInOutage restarts the cluster while writes wait for their upload. They must keep their age,
// and must not be dated at the restart.
func restartInOutage(bt *backupTrial) {
	reconnect := bt.cutTarget()
	bt.write(bt.members, 3)
	written := time.Now()
	bt.recordMoment()
	bt.write(bt.members, 3)
	bt.letPass(4 * time.Second)
	bt.stopOrKill(bt.members...)
	bt.start(bt.members...)
	bt.write(bt.members, 1)
	bt.await("the true age of the backup", func() error {
		const tolerance = 2 * time.Second
		least := time.Since(written) - tolerance
		if age := bt.backupStatus().backup.AgeSeconds; age < least.Seconds() {
			return fmt.Errorf("the status reports %.1f s, but a write has waited for more than %v", age, least)
		}
		return nil
	})
	reconnect()
}
