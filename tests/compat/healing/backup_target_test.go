package healing

// These are the targets of the backup tests: a directory, and a bucket of MinIO.

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"kvorum/tests/compat/peers"
)

const s3User, s3Password = "test-user", "test-password"

// backupTarget is the target of a continuous backup. It is unavailable between stop and start.
type backupTarget struct {
	url         string
	stop, start func()
}

// setS3Variables gives MinIO's credentials to all child processes, instead of the developer's.
func setS3Variables() {
	os.Setenv("AWS_ACCESS_KEY_ID", s3User)
	os.Setenv("AWS_SECRET_ACCESS_KEY", s3Password)
	os.Unsetenv("AWS_SESSION_TOKEN")
}

func newDirectoryTarget(t *testing.T) backupTarget {
	dir := filepath.Join(t.TempDir(), "backup")
	peers.Must(t, os.Mkdir(dir, 0o700))
	return backupTarget{
		url:   "file://" + dir,
		stop:  func() { peers.Must(t, os.Rename(dir, dir+".away")) },
		start: func() { peers.Must(t, os.Rename(dir+".away", dir)) },
	}
}

// newMinioTarget starts MinIO on loopback, with the further variables in `env`. It cannot download
// the program, because the tests run in a network namespace.
func newMinioTarget(t *testing.T, env ...string) backupTarget {
	program := filepath.Join(peers.SourceRoot(), "build", "minio", "bin", "minio")
	if _, err := os.Stat(program); err != nil {
		peers.Missing(t, "MinIO: tests/compat/backup/get-s3-server minio build/minio")
	}
	home, addr := t.TempDir(), peers.FreeAddr(t)
	data := filepath.Join(home, "data")
	peers.Must(t, os.MkdirAll(filepath.Join(data, "bucket"), 0o700))

	var running *exec.Cmd
	stop := func() {
		if running != nil {
			running.Process.Kill()
			running.Wait()
			running = nil
		}
	}
	start := func() {
		cmd := exec.Command(program, "server", "--address", addr, data)
		cmd.Env = []string{
			"HOME=" + home, "MINIO_ROOT_USER=" + s3User, "MINIO_ROOT_PASSWORD=" + s3Password,
			"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off", "MINIO_CI_CD=on",
		}
		cmd.Env = append(cmd.Env, env...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		peers.Must(t, cmd.Start())
		running = cmd
		client := http.Client{Timeout: rpcTimeout}
		peers.Eventually(t, func() string {
			response, err := client.Head("http://" + addr + "/minio/health/cluster")
			if err != nil || response.StatusCode != http.StatusOK {
				return fmt.Sprint("MinIO is not ready: ", response, err)
			}
			return ""
		})
	}
	t.Cleanup(stop)
	start()
	return backupTarget{"s3://bucket/cluster?region=us-east-1&endpoint=http://" + addr, stop, start}
}
