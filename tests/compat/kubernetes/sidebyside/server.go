package main

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// The names of the two servers.
const (
	kvorum = "kvorum"
	etcd   = "etcd"
)

// A Server is one build of kvorum or of etcd.
type Server struct {
	Name string `json:"name"`
	// Path is the absolute path of the program.
	Path string `json:"-"`
	// Version is kvorum's commit, or etcd's release.
	Version string `json:"version"`
	// Digest identifies the program, which may have been built from uncommitted changes.
	Digest string `json:"digest"`
}

var (
	kvorumCommit = regexp.MustCompile(`(?m)^Git SHA: (\S+).*this is kvorum`)
	etcdRelease  = regexp.MustCompile(`(?m)^etcd Version: (\S+)`)
)

// identifyServer returns an error unless the program at path is the server with the given name.
func identifyServer(name, path string) (Server, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return Server{}, err
	}
	program, err := os.ReadFile(path)
	if err != nil {
		return Server{}, err
	}
	output, err := exec.Command(path, "--version").Output()
	if err != nil {
		return Server{}, fmt.Errorf("%s --version: %w", path, err)
	}
	found, version := parseVersion(string(output))
	if found != name {
		return Server{}, fmt.Errorf("%s is not %s; its version is:\n%s", path, name, output)
	}
	digest := sha256.Sum256(program)
	return Server{name, path, version, hex.EncodeToString(digest[:8])}, nil
}

// parseVersion returns the name and version of the server that printed output for --version.
func parseVersion(output string) (name, version string) {
	if match := kvorumCommit.FindStringSubmatch(output); match != nil {
		return kvorum, match[1]
	}
	match := etcdRelease.FindStringSubmatch(output)
	if match == nil || strings.Contains(output, kvorum) {
		return "", ""
	}
	return etcd, match[1]
}
