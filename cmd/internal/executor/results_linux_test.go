package executor_test

import (
	"testing"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The disk has room before and after each job.
func TestResultsOnABrieflyFullDisk(t *testing.T) {
	t.Parallel()
	disk := t.TempDir()
	err := unix.Mount("none", disk, "tmpfs", 0, "size=256k,nr_inodes=64")
	if err != nil {
		longtest.Missing(t, "root", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(disk, unix.MNT_DETACH) })
	m := boot(t, t.TempDir(), "r1", withTmpDir(disk))
	const fill, useInodes = "cat /dev/zero >filler 2>/dev/null; ", "touch $(seq -f filler%g 100) 2>/dev/null; "
	const write, free = "echo n=5 >>$ORRERY_RESULTS; ", "rm filler*; "
	for name, c := range map[string]struct {
		script string
		want   orrery.Reason
	}{
		"only the first result is lost": {fill + write + free + "echo m=6 >>$ORRERY_RESULTS", orrery.ReasonResults},
		"the file cannot be created":    {useInodes + write + free, orrery.ReasonResults},
		"nothing is lost":               {script: fill + free + write},
		"the file must not exist":       {script: "set -C; echo n=5 >$ORRERY_RESULTS"},
		"on the temporary disk":         {script: "echo n=5 >draft; ln draft $ORRERY_RESULTS"},
	} {
		p := startOf(nextFence(), "cd "+disk+" || exit; "+c.script)
		p.Run.HandOver = &orrerypb.HandOver{}
		r := m.run(p)
		if r.Reason != c.want {
			t.Errorf("%s: %q, want %q: %s", name, r.Reason, c.want, r.Output)
		}
	}
}

func TestResultsInAnEmptiedDirectory(t *testing.T) {
	t.Parallel()
	tmp := t.TempDir()
	m := boot(t, t.TempDir(), "r1", withTmpDir(tmp))
	const write = "echo n=5 >>$ORRERY_RESULTS; "
	const hiddenWrite = `echo n=5 >>$(printenv ORRERY_"RESULTS"); ` // as in a script file, which Orrery does not read
	cleanUp, find := "rm -rf "+tmp+"/*; ", "find "+tmp+" -type f "
	cleanUpOld := "sleep 0.1; find " + tmp + " -mindepth 1 ! -newermt now ! -type s -delete 2>/dev/null; "
	for name, c := range map[string]struct {
		script string
		last   bool
		taken  bool
		want   orrery.Reason
	}{
		"before the write":        {script: cleanUp + write, want: orrery.ReasonResults},
		"after the write":         {script: write + cleanUp, want: orrery.ReasonResults},
		"in a script":             {script: hiddenWrite + cleanUp, taken: true, want: orrery.ReasonResults},
		"only the files":          {script: write + find + "-delete; ", want: orrery.ReasonResults},
		"before a script's write": {script: cleanUp + hiddenWrite, taken: true, want: orrery.ReasonResults},
		"an early result by age":  {script: hiddenWrite + cleanUpOld, taken: true, want: orrery.ReasonResults},
		"an open, empty file":     {script: "(" + find + "-empty -delete; echo n=5) >$ORRERY_RESULTS; ", want: orrery.ReasonResults},
		"a file with an old time": {script: write + "touch -d 2001-01-01 $ORRERY_RESULTS; " + find + "-mtime +1 -delete; ", want: orrery.ReasonResults},
		"in a recreated folder":   {script: write + cleanUp + "mkdir -p $(dirname $ORRERY_RESULTS); " + write, want: orrery.ReasonResults},
		"a late result by age":    {script: cleanUpOld + hiddenWrite, taken: true},
		"a clean-up with a child": {script: cleanUp, taken: true},
		"withdrawn by the job":    {script: write + "rm $ORRERY_RESULTS; ", taken: true},
		"only empty files":        {script: find + "-empty -delete; ", taken: true},
		"a clean-up with results": {script: find + "-delete; " + write},
		"no job takes the result": {script: cleanUp + write, last: true},
		"only a clean-up":         {script: cleanUp},
		"by an earlier job":       {script: write, taken: true},
	} {
		m.run(startOf(nextFence(), cleanUp))
		p := startOf(nextFence(), c.script+"true")
		if !c.last {
			p.Run.HandOver = &orrerypb.HandOver{Taken: c.taken}
		}
		r := m.run(p)
		if r.Reason != c.want {
			t.Errorf("%s: %q, want %q: %s", name, r.Reason, c.want, r.Output)
		}
	}
}
