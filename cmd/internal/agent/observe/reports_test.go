package observe_test

import (
	"log/slog"
	"testing"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/message"
)

func TestReportsEndWithTheirMembers(t *testing.T) {
	o := server(slog.DiscardHandler)
	for _, name := range []string{"stays", "withdrawn", "forgotten"} {
		o.Emit(actors.DispatcherName, actors.MemberReported{Member: name, RunAs: "shop"})
	}
	o.Emit(actors.DispatcherName, actors.MemberReported{Member: "withdrawn"})
	o.Emit(actors.RosterName, message.MemberForgotten{Name: "forgotten"})
	if all := o.Reports(); len(all) != 1 || all["stays"].RunAs != "shop" {
		t.Errorf("the reports are %v", all)
	}
}
