package api

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The members of all releases write these in the first line of a failed attempt's output.
const (
	outputFollowsPhrase = "; output:"
	exitStatusPhrase    = "exit status %d"
	restartedPhrase     = ": the supervisor of its member ended"
)

// maxClause is the longest line that a member writes, in bytes.
const maxClause = execution.MaxOutputTail / 2

// PlainClause returns a member's words for use within a sentence: one bounded line without a full stop, and without
// anything that a terminal acts on or that hides text. A remote worker may send anything.
func PlainClause(words string) string {
	words = strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text.Shorten(words, maxClause))
	return strings.TrimRight(strings.TrimSpace(words), ". ")
}

// FailureLine returns why an attempt has failed or was lost, in the words of its member. It returns "" if the member
// has not reported that end, or says no more than the reason and the exit code do. a may be nil.
func FailureLine(a *orrerypb.AttemptRecord) string {
	result := a.GetResult()
	if result.GetSucceeded() || a.GetLate() || result.GetReason() != a.GetReason() {
		return ""
	}
	first, _, _ := bytes.Cut(result.GetOutput(), []byte("\n"))
	line := strings.TrimSuffix(string(first), outputFollowsPhrase)
	if line == fmt.Sprintf(exitStatusPhrase, result.GetExitCode()) || strings.HasSuffix(line, restartedPhrase) {
		return ""
	}
	return PlainClause(line)
}

// IsVague reports whether a reason has so many causes that only the [FailureLine] says what happened. A pod that was
// evicted has the reason restarted, although its member has not restarted.
func IsVague(reason execution.Reason) bool {
	return reason == execution.ReasonStartFailed || reason == execution.ReasonRestarted
}

// CallEnding returns "not sent" or "no response" for an HTTP call that has failed in that way, and otherwise "". Such a
// call has the exit code 1, which tells a person nothing. a may be nil.
func CallEnding(a *orrerypb.AttemptRecord) string {
	switch {
	case work.CallNotSent(a):
		return "not sent"
	case work.CallUnanswered(a):
		return "no response"
	}
	return ""
}
