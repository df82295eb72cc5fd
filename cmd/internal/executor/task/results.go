package task

import (
	"regexp"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A script such as `echo n=5 >> $ORRERY_RESULTS; echo done` succeeds even if the disk is full. The next job would then
// take its default for n. So an attempt fails if other jobs follow it, and its results may be incomplete.

// ResultsNotStored returns the [Exit.BadResults] of an attempt whose results a full disk may have cut.
func ResultsNotStored() error {
	return check.Invalidf("results: $%s may be incomplete, because its disk was full or failed; free some space, and retry",
		job.ResultsVariable)
}

// ResultsRemoved returns the [Exit.BadResults] of an attempt during which the temporary directory was emptied, as by
// `rm -rf /tmp/*`.
func ResultsRemoved() error {
	return check.Invalidf("results: $%s may be incomplete, because files in the temporary directory were deleted while the job ran",
		job.ResultsVariable)
}

// NamesResults reports whether the options of an attempt mention $ORRERY_RESULTS.
func NamesResults(run *orrerypb.RunAttempt) bool {
	for _, value := range run.GetExecutorConfig() {
		if strings.Contains(value, job.ResultsVariable) {
			return true
		}
	}
	return false
}

// failedWritePhrase is what bash, BusyBox and coreutils print when a write finds no space, and what dash prints.
var failedWritePhrase = regexp.MustCompile(
	`(?m)(write error: (No space left on device|Disk quota exceeded)|(echo|printf): I/O error)$`)

// ShowsFailedWrite reports whether the end of the output has a shell's complaint about a failed write. There is no other
// trace if the job has freed the space again, or has written inside a container.
func (o *Output) ShowsFailedWrite() bool { return failedWritePhrase.Match(o.Bytes()) }

// ShowsNoSpace reports whether the end of the output mentions a full disk, in the words of any program.
func (o *Output) ShowsNoSpace() bool { return strings.Contains(string(o.Bytes()), noSpacePhrase) }

// noSpacePhrase is the C library's text for ENOSPC.
const noSpacePhrase = "No space left on device"

// ShowsNoSpaceFor reports whether the end of the output says that a full disk has refused the file at path, as in
// "sh: cannot create /tmp/a: No space left on device".
func (o *Output) ShowsNoSpaceFor(path string) bool {
	return strings.Contains(string(o.Bytes()), path+": "+noSpacePhrase)
}

// noFolderPhrases is what dash, BusyBox, and most other programs print after a path whose folder does not exist.
var noFolderPhrases = []string{"Directory nonexistent", "nonexistent directory", "No such file or directory"}

// ShowsNoFolderFor reports whether the end of the output says that the file at path could not be created because its
// folder is missing, as in "sh: cannot create /tmp/a/b: Directory nonexistent".
func (o *Output) ShowsNoFolderFor(path string) bool {
	text := string(o.Bytes())
	return slices.ContainsFunc(noFolderPhrases, func(phrase string) bool {
		return strings.Contains(text, path+": "+phrase)
	})
}
