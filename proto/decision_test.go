package proto_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
)

func TestDecisionRoundTrip(t *testing.T) {
	instants := rapid.Custom(func(t *rapid.T) time.Time {
		return wire.Time(rapid.Int64().Draw(t, "ns"))
	})
	reasons := rapid.SampledFrom(
		[]execution.Reason{execution.ReasonNone, execution.ReasonMisfire, execution.ReasonPaused},
	)
	fires := rapid.Custom(func(t *rapid.T) schedule.FireTime {
		return schedule.FireTime{Due: instants.Draw(t, "due"), CatchUp: rapid.Bool().Draw(t, "catch-up")}
	})
	rapid.Check(t, func(t *rapid.T) {
		d := schedule.Decision{
			Due: instants.Draw(t, "head"),
			Skipped: schedule.Span{
				From:   instants.Draw(t, "from"),
				To:     instants.Draw(t, "to"),
				Reason: reasons.Draw(t, "reason"),
				Pause:  rapid.String().Draw(t, "pause"),
			},
			Fires: rapid.SliceOfN(fires, 1, 5).Draw(t, "fires"),
			Next:  instants.Draw(t, "next"),
		}
		if diff := cmp.Diff(d, wire.ToDecision(wire.FromDecision(d))); diff != "" {
			t.Fatal(diff)
		}
	})
}
