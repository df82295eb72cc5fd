package offload

import (
	"errors"
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

func TestDisownKeepsTheNotesOfOtherAttempts(t *testing.T) {
	dir := t.TempDir()
	own, foreign := note{id: execution.AttemptID{Execution: 1, N: 1}}, note{id: execution.AttemptID{Execution: 2, N: 1}}
	if err := errors.Join(own.write(dir, ""), foreign.write(dir, "")); err != nil {
		t.Fatal(err)
	}
	err := Disown(dir, map[execution.AttemptID]execution.Fence{foreign.id: 1})
	if left, _ := readNotes(dir); err != nil || !slices.Equal(left, []note{own}) {
		t.Errorf("%v are left, error %v", left, err)
	}
}
