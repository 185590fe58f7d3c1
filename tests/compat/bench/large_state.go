package main

// This file records what the directory of the "large" workloads holds, so that a later run can resume.

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// largeState is stored beside the members' directories.
type largeState struct {
	LogicalBytes int64 `json:"logical_bytes"`
	Nodes        int   `json:"nodes"`
	Port         int   `json:"port"` // The members' URLs are fixed at bootstrap.

	Fill           Sample `json:"fill,omitempty"`  // It is set once the fill is complete.
	Compacted      bool   `json:"compacted"`       // A compaction has removed the history of the fill.
	BackupRevision int64  `json:"backup_revision"` // The backup reaches this revision; 0 without a backup.

	path string
}

// openLargeState returns the state of a directory. It fails if that directory cannot be resumed with
// these settings.
func openLargeState(dir string, sizes Sizes, port int) (*largeState, error) {
	state := &largeState{LogicalBytes: sizes.LargeBytes, Nodes: sizes.LargeNodes, Port: port,
		path: filepath.Join(dir, "state.json")}
	encoded, err := os.ReadFile(state.path)
	if errors.Is(err, fs.ErrNotExist) {
		if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
			return nil, errors.Join(fmt.Errorf("%s holds no complete fill; delete it to start again", dir), err)
		}
		return state, nil
	}
	if err == nil {
		err = json.Unmarshal(encoded, state)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", state.path, err)
	}
	if state.LogicalBytes != sizes.LargeBytes || state.Nodes != sizes.LargeNodes || state.Port != port {
		return nil, fmt.Errorf("%s was filled with --large-gb %g --nodes %d --port %d", dir,
			float64(state.LogicalBytes)/1e9, state.Nodes, state.Port)
	}
	return state, nil
}

func (s *largeState) save() error {
	encoded, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(s.path+".tmp", encoded, 0o644); err != nil {
		return err
	}
	return os.Rename(s.path+".tmp", s.path)
}

// largestDataDir returns the disk space that the largest of the members' data directories occupies.
func (c Cluster) largestDataDir() (largest uint64, err error) {
	for _, member := range c {
		bytes, err := diskUse(member.dataDir())
		if err != nil {
			return 0, err
		}
		largest = max(largest, bytes)
	}
	return largest, nil
}

// diskUse returns the disk space that a directory and its contents occupy.
func diskUse(dir string) (bytes uint64, err error) {
	counted := map[uint64]bool{} // by inode, because a file may have several links
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		if errors.Is(err, fs.ErrNotExist) && path != dir { // A member has deleted the file meanwhile.
			return nil
		}
		if err != nil {
			return err
		}
		if stat := info.Sys().(*syscall.Stat_t); !counted[stat.Ino] {
			counted[stat.Ino] = true
			bytes += uint64(stat.Blocks) * 512
		}
		return nil
	})
	return bytes, err
}
