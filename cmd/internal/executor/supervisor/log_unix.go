//go:build unix

package supervisor

import (
	"bytes"
	"os"
	"path/filepath"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/diskqueue"
)

// maxLog bounds the supervisor's log, which contains little, and no output of jobs.
const maxLog = 1 << 20

// logWriter writes the supervisor's log without ever blocking. It drops lines while the disk hangs.
type logWriter struct {
	file   *os.File
	writes diskqueue.Queue
}

func openLog(dir string) (*logWriter, error) {
	path := filepath.Join(dir, logFile)
	if info, err := os.Stat(path); err == nil && info.Size() > maxLog {
		_ = os.Rename(path, path+".old")
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	return &logWriter{file: f}, nil
}

func (w *logWriter) Write(p []byte) (int, error) {
	if w.writes.Hangs() {
		return 0, diskqueue.ErrHangs
	}
	line := bytes.Clone(p)
	w.writes.Add(func() { _, _ = w.file.Write(line) })
	return len(p), nil
}

func (w *logWriter) Close() error { return w.writes.Do(w.file.Close) }
