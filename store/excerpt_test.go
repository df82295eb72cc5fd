package store

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
)

func TestAnExcerptGivesWayToTheOutputInAFullRecord(t *testing.T) {
	text := bytes.Repeat([]byte("x"), execution.MaxOutputTail)
	for shards, want := range map[int]int{10: len(text), 700: 0} {
		s := turnsScript(t, fmt.Sprint("put a shards=", shards), "run a")
		s.workSlot(1, 0, 1, &orrerypb.Result{Reason: string(execution.ReasonExit), ExitCode: 1, Output: text, Excerpt: text})
		got := facts.LastAttempt(s.wholeExecution(1).Slots[0]).Result
		if len(got.Excerpt) != want || len(got.Output) != len(text) {
			t.Errorf("%d items: %d bytes of excerpt, and %d of output", shards, len(got.Excerpt), len(got.Output))
		}
	}
}
