package kubeadm

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"debug/elf"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"testing"

	"kvorum/tests/compat/peers"
)

// image is a container image of programs from this host.
type image struct {
	names []string
	// programs maps each name in /usr/local/bin to a path on the host.
	programs map[string]string
	command  []string
}

func archive(t testing.TB, files map[string][]byte) []byte {
	t.Helper()
	var buffer bytes.Buffer
	writer := tar.NewWriter(&buffer)
	for name, content := range files {
		peers.Must(t, writer.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(content))}))
		_, err := writer.Write(content)
		peers.Must(t, err)
	}
	peers.Must(t, writer.Close())
	return buffer.Bytes()
}

// librariesOf returns the paths of a program's dynamic loader and shared libraries. ldd omits the
// loader of a program that has no libraries.
func librariesOf(t testing.TB, path string) []string {
	t.Helper()
	program, err := elf.Open(path)
	peers.Must(t, err)
	defer program.Close()
	section := program.Section(".interp")
	if section == nil {
		return nil
	}
	loader, err := section.Data()
	peers.Must(t, err)
	libraries, err := exec.Command("ldd", path).Output()
	peers.Must(t, err)
	return regexp.MustCompile(`/[^\s\x00]+`).FindAllString(string(loader)+string(libraries), -1)
}

// layer returns an archive of the programs and their shared libraries.
func (i image) layer(t testing.TB) []byte {
	t.Helper()
	files := map[string][]byte{}
	add := func(name, path string) {
		content, err := os.ReadFile(path)
		peers.Must(t, err)
		files[name] = content
	}
	for name, path := range i.programs {
		add("usr/local/bin/"+name, path)
		for _, library := range librariesOf(t, path) {
			add(library[1:], library)
		}
	}
	return archive(t, files)
}

// write saves the image in the format of `docker save`, and returns the file's path. The layer is
// not compressed, which would take longer than the import.
func (i image) write(t testing.TB) string {
	t.Helper()
	layer := i.layer(t)
	config, err := json.Marshal(object{
		"os": "linux", "architecture": runtime.GOARCH,
		"config": object{"Env": []string{"PATH=/usr/local/bin"}, "Cmd": i.command},
		"rootfs": object{
			"type": "layers", "diff_ids": []string{fmt.Sprintf("sha256:%x", sha256.Sum256(layer))},
		},
	})
	peers.Must(t, err)
	manifest, err := json.Marshal([]object{
		{"Config": "config.json", "RepoTags": i.names, "Layers": []string{"layer.tar"}},
	})
	peers.Must(t, err)
	files := map[string][]byte{"manifest.json": manifest, "config.json": config, "layer.tar": layer}
	path := filepath.Join(t.TempDir(), "image.tar")
	peers.Must(t, os.WriteFile(path, archive(t, files), 0o600))
	return path
}

func hostProgram(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	peers.Must(t, err)
	return path
}

// pauseImage is the image of the pods' sandboxes and of the workload.
func pauseImage(t testing.TB) image {
	return image{
		names:    []string{"docker.io/library/pause:latest"},
		programs: map[string]string{"sleep": hostProgram(t, "sleep")},
		command:  []string{"sleep", "infinity"},
	}
}

func etcdImage(name, program string) image {
	return image{names: []string{name}, programs: map[string]string{"etcd": program}}
}

// controlPlaneImage has the names and the programs of all three components.
func controlPlaneImage(k kubernetes) image {
	i := image{programs: map[string]string{}}
	for _, name := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		i.names = append(i.names, "registry.k8s.io/"+name+":"+k.version)
		i.programs[name] = filepath.Join(k.directory, name)
	}
	return i
}
