package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// machineTime is what one or more runs have used, including their builds.
type machineTime struct {
	Seconds    float64 `json:"seconds"`
	CPUSeconds float64 `json:"cpuSeconds"`
}

// trackMachineTime keeps a file in dir up to date with this run's time, so that a killed run counts
// too. The function that it returns saves the final value.
func trackMachineTime(dir string) (stop func() error) {
	start := time.Now()
	path := filepath.Join(dir, fmt.Sprintf("%d-%d.json", start.Unix(), os.Getpid()))
	stopping, stopped := make(chan struct{}), make(chan error)
	go func() {
		for {
			select {
			case <-time.After(10 * time.Second):
				// The final call reports an error that persists.
				_ = saveMachineTime(path, start)
			case <-stopping:
				stopped <- saveMachineTime(path, start)
				return
			}
		}
	}()
	return func() error {
		close(stopping)
		return <-stopped
	}
}

func saveMachineTime(path string, start time.Time) error {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage); err != nil {
		return err
	}
	cpu := time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	return writeJSON(path, machineTime{time.Since(start).Seconds(), cpu.Seconds()})
}

// totalMachineTime adds up all runs that have saved their time in dir.
func totalMachineTime(dir string) (total machineTime, err error) {
	runs, err := readJSONFiles[machineTime](dir)
	for _, run := range runs {
		total.Seconds += run.Seconds
		total.CPUSeconds += run.CPUSeconds
	}
	return total, err
}

// writeJSON replaces the file atomically, and creates its directory.
func writeJSON(path string, value any) error {
	content, err := json.Marshal(value)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(path+".tmp", content, 0o644); err != nil {
		return err
	}
	return os.Rename(path+".tmp", path)
}

// readJSONFiles parses the .json files in dir, which need not exist.
func readJSONFiles[T any](dir string) ([]T, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.json"))
	if err != nil {
		return nil, err
	}
	values := make([]T, len(paths))
	for i, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(content, &values[i]); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return values, nil
}
