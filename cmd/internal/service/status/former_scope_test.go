package status

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// After a move, the new team gets only an outline of the undone work, which names no execution.
func TestWorkOfAFormerScopeCanBeRetriedBySomebodyElse(t *testing.T) {
	outline := &orrerypb.Undone{Owed: true, Date: 20_000}
	cure := cureWithoutRepair(&concern{Concern: &orrerypb.Concern{Job: "bill", Kind: attention.Failed, Undone: outline}})
	if !strings.Contains(cure.Advice, "former scope") {
		t.Errorf("got %v", cure)
	}
}
