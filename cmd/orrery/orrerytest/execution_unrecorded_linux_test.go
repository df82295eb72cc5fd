package orrerytest

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// copyFolder copies a folder in which a server may be writing.
func (s session) copyFolder(from, to string) {
	s.Helper()
	s.poll(func() error { return errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(from))) })
}

func TestOutputOutlivesItsRecord_long(t *testing.T) {
	folder, lost := t.TempDir(), newSession(t)
	lost.do("archive set file://" + folder)
	lost.apply(`
- {name: billing, schedule: "@manually", command: "echo ERROR $ORRERY_ATTEMPT; seq 5000"}
- {name: waiting, schedule: "@manually", command: "echo ERROR $ORRERY_ATTEMPT; seq 5000", uses: {door: 1}}
- {resource: door, capacity: 1}
`)
	lost.do("job run billing --wait")
	lost.do("resource set door 0")
	lost.do("job run waiting")
	lost.do("archive flush")
	left := t.TempDir() // the archive as a loss leaves it: with the later output, but without the later rows
	lost.copyFolder(folder+"/runs", left+"/runs")
	snapshot := filepath.Join(lost.dir, "snapshot")
	lost.do("snapshot save " + snapshot)
	lost.do("resource set door 1")
	lost.do("execution wait 2")
	lost.do("job run billing --wait")
	lost.poll(func() error {
		if sent, _ := filepath.Glob(folder + "/output/*/*.0.1/*.gz"); len(sent) < 3 {
			return errors.New("the output is not in the archive")
		}
		return nil
	})
	lost.do("execution unrecorded -o json", `^\[\]\n$`)
	lost.copyFolder(folder+"/output", left+"/output")

	s := startSession(t)
	s.do("snapshot restore --force " + snapshot)
	s.do("archive set --take-over file://" + left)
	s.do("execution unrecorded", `^ID.*\n3\.0 +1 +m1\n`)
	s.do("execution unrecorded --to-id 2 -o json", `^\[\]\n`)
	s.pipe("", "execution unrecorded --from-id 3 --to-id 2", exit.Usage, "the lower id first")
	s.do("execution logs 3.0", `^ERROR 3\.0\.1\n`, "record of attempt 3.0.1 is missing")
	s.do("execution logs 3 -f", `^ERROR 3\.0\.1\n`)
	s.pipe("", "execution logs 4", exit.NotFound)
	s.do("logs waiting", `ERROR 2\.0\.1`)
	s.do("logs --grep ERROR", `ERROR 1\.0\.1`, `ERROR 2\.0\.1`, "incomplete search.*other executions")
}
