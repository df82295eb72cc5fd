package executor_test

import (
	"testing"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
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
		want   execution.Reason
	}{
		"only the first result is lost": {fill + write + free + "echo m=6 >>$ORRERY_RESULTS", execution.ReasonResults},
		"a program has written it":      {fill + "echo 5 | sed s/^/n=/ >>$ORRERY_RESULTS; " + free, execution.ReasonResults},
		"the file cannot be created":    {useInodes + write + free, execution.ReasonResults},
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
	const awaitFolder = `until test -d "$(dirname $(printenv ORRERY_"RESULTS"))"; do sleep 0.02; done; `
	for name, c := range map[string]struct {
		script  string
		untaken bool // no job takes the results
		last    bool // no job follows
		want    execution.Reason
		results string
	}{
		"before the write":        {script: cleanUp + write + "test ! -e $ORRERY_RESULTS || rm -r " + tmp + "/*; ", want: execution.ReasonResults},
		"after the write":         {script: write + cleanUp, want: execution.ReasonResults},
		"in a script":             {script: hiddenWrite + cleanUp, want: execution.ReasonResults},
		"only the files":          {script: write + find + "-delete; ", want: execution.ReasonResults},
		"an early result by age":  {script: hiddenWrite + cleanUpOld, want: execution.ReasonResults},
		"an open, empty file":     {script: "(" + find + "-empty -delete; echo n=5) >$ORRERY_RESULTS; ", want: execution.ReasonResults},
		"a file with an old time": {script: write + "touch -d 2001-01-01 $ORRERY_RESULTS; " + find + "-mtime +1 -delete; ", want: execution.ReasonResults},
		"between two writes":      {script: write + find + "-delete; " + write, want: execution.ReasonResults},
		"in a recreated folder":   {script: write + cleanUp + "mkdir -p $(dirname $ORRERY_RESULTS); " + write, want: execution.ReasonResults},

		"long before the write":    {script: cleanUp + awaitFolder + hiddenWrite, results: "5"},
		"a late result by age":     {script: cleanUpOld + hiddenWrite, results: "5"},
		"a clean-up with results":  {script: find + "-delete; " + write, results: "5"},
		"by an earlier job":        {script: write, results: "5"},
		"only a clean-up":          {script: cleanUp},
		"only empty files":         {script: find + "-empty -delete; "},
		"withdrawn by the job":     {script: write + "rm $ORRERY_RESULTS; "},
		"rewritten by the job":     {script: write + "rm $ORRERY_RESULTS; " + write, results: "5"},
		"renamed after a clean-up": {script: find + "-delete; " + write + "sed -i s/5/6/ $ORRERY_RESULTS; ", results: "6"},
		"no job takes the result":  {script: write + cleanUp, untaken: true},
		"an untaken, late result":  {script: cleanUp + awaitFolder + write, untaken: true, results: "5"},
		"the last job's result":    {script: cleanUp + awaitFolder + write, last: true, results: "5"},
	} {
		m.run(startOf(nextFence(), cleanUp))
		p := startOf(nextFence(), c.script+"true")
		if !c.last {
			p.Run.HandOver = &orrerypb.HandOver{Taken: !c.untaken}
		}
		r := m.run(p)
		if r.Reason != c.want || r.Results["n"] != c.results {
			t.Errorf("%s: %q with %v, want %q: %s", name, r.Reason, r.Results, c.want, r.Output)
		}
	}
}
