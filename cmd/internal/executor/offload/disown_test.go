package offload

import (
	"errors"
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery"
)

func TestDisownKeepsTheNotesOfOtherAttempts(t *testing.T) {
	dir := t.TempDir()
	own, foreign := note{id: orrery.AttemptID{Execution: 1, N: 1}}, note{id: orrery.AttemptID{Execution: 2, N: 1}}
	if err := errors.Join(own.write(dir, ""), foreign.write(dir, "")); err != nil {
		t.Fatal(err)
	}
	err := Disown(dir, map[orrery.AttemptID]orrery.Fence{foreign.id: 1})
	if left, _ := readNotes(dir); err != nil || !slices.Equal(left, []note{own}) {
		t.Errorf("%v are left, error %v", left, err)
	}
}
