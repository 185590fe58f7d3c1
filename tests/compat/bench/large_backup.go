package main

// This file measures a base snapshot of the continuous backup of the "large" cluster, and its restore.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"kvorum/tests/compat/bench/confine"
)

const backupPollInterval = 250 * time.Millisecond

func (b *Bed) backupDir() string { return filepath.Join(b.dir, "backup") }

// restartWith restarts the whole cluster with other flags.
func (c Cluster) restartWith(ctx context.Context, flags []string) error {
	for _, member := range c {
		member.ownFlags = flags
	}
	if err := c.Stop(); err != nil {
		return err
	}
	return c.Start(ctx)
}

// awaitGauge returns when some member reports at least this value of a gauge.
func (c Cluster) awaitGauge(ctx context.Context, name string, least float64) error {
	ctx, cancel := context.WithTimeout(ctx, largeTimeout)
	defer cancel()
	for {
		for _, member := range c {
			if value, err := member.gauge(ctx, name); err != nil || value >= least {
				return err
			}
			if failures, err := member.gauge(ctx, "kvorum_backup_failures_total"); err != nil || failures > 0 {
				return errors.Join(fmt.Errorf("the backup of %s has failed", member.name), err, Cluster{member}.logTails())
			}
		}
		if err := sleep(ctx, backupPollInterval); err != nil {
			return fmt.Errorf("waiting for %s: %w", name, err)
		}
	}
}

// largeBackup restarts the cluster with an empty directory as the backup's target, and sends the traffic
// until the first base snapshot is complete. It then turns the backup off for the later phases.
func largeBackup(ctx context.Context, b *Bed) (Sample, error) {
	b.large.BackupRevision = 0
	if err := errors.Join(b.large.save(), os.RemoveAll(b.backupDir()), os.Mkdir(b.backupDir(), 0o755)); err != nil {
		return nil, err
	}
	flags := b.Server.ownFlags
	if err := b.Cluster.restartWith(ctx, append(slices.Clone(flags), "--backup-url=file://"+b.backupDir())); err != nil {
		return nil, err
	}
	sample, err := largePhase(func(ctx context.Context, b *Bed) (Sample, error) {
		return b.measurePhase(ctx, func() (Sample, error) {
			return b.objects.duringTraffic(ctx, b.Cluster, func() error {
				return b.Cluster.awaitGauge(ctx, "kvorum_backup_last_base_timestamp_seconds", 1)
			})
		})
	})(ctx, b)
	if err != nil {
		return nil, err
	}
	revision := b.objects.lastRevision()
	if err := b.Cluster.awaitGauge(ctx, "kvorum_backup_revision", float64(revision)); err != nil {
		return nil, err
	}
	bytes, err := diskUse(b.backupDir())
	sample[Backup], b.large.BackupRevision = mebibytes(bytes), revision
	return sample, errors.Join(err, b.large.save(), b.Cluster.restartWith(ctx, flags))
}

// lastRevision returns the revision of the last acknowledged write.
func (o *k8sObjects) lastRevision() (revision int64) {
	for _, r := range o.resources() {
		for i := range r.objects {
			revision = max(revision, r.objects[i].revision)
		}
	}
	return revision
}

// destroyCluster stops the members and deletes their data, so that no later run can resume.
func (b *Bed) destroyCluster() error {
	err := errors.Join(b.Cluster.Stop(), os.Remove(b.large.path))
	for _, member := range b.Cluster {
		err = errors.Join(err, os.RemoveAll(member.dataDir()))
	}
	return err
}

// largeRestore destroys the cluster, whose disk space it needs. It restores the backup to a data
// directory, and starts a single-member cluster on it. Both have the memory limit of a member.
// The duration ends with the first linearizable read.
func largeRestore(ctx context.Context, b *Bed) (_ Sample, err error) {
	if b.large.BackupRevision == 0 {
		return nil, errors.New("there is no backup; run the phase \"backup\" first")
	}
	if err := b.destroyCluster(); err != nil {
		return nil, err
	}
	restored := b.Cluster.spareMember()
	restored.initialCluster, restored.joins = restored.name+"="+restored.peerURL(), false
	if restored.cgroup, err = confine.NewCgroup(restored.name, b.Sizes.MemberBytes); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, restored.Stop(), os.RemoveAll(restored.dir), restored.cgroup.Remove()) }()
	if err := errors.Join(os.RemoveAll(restored.dir), os.Mkdir(restored.dir, 0o755)); err != nil {
		return nil, err
	}
	command := restored.cgroup.Command(filepath.Join(filepath.Dir(restored.binary), "kvorumutl"),
		"backup", "restore", "file://"+b.backupDir(), "--data-dir="+restored.dataDir(), "--name="+restored.name,
		"--initial-cluster="+restored.initialCluster, "--initial-advertise-peer-urls="+restored.peerURL())
	restore := exec.CommandContext(ctx, command[0], command[1:]...)
	restore.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	b.announce("begin")
	defer b.announce("end")
	begin := time.Now()
	if output, err := restore.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("kvorumutl backup restore: %w: %s", err, lastLine(string(output)))
	}
	if _, err := restored.Start(ctx); err != nil {
		return nil, err
	}
	sample := Sample{Took: milliseconds(time.Since(begin))}
	status, err := restored.status(ctx)
	if err != nil {
		return nil, err
	}
	if status.Header.Revision != b.large.BackupRevision {
		return nil, fmt.Errorf("the restored member has revision %d, expected %d", status.Header.Revision, b.large.BackupRevision)
	}
	return sample, b.objects.expectStored(ctx, restored)
}
