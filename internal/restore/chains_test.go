package restore

import (
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// withChains returns the evidence of chains of two jobs, which it gets newest first.
func withChains(n uint64, booking string) *Evidence {
	e := NewEvidence(nil, nil)
	for id := 2 * n; id > 0; id-- {
		x := &orrerypb.ExecutionRecord{Id: id, Root: id - 1, Outcome: uint32(execution.OutcomeSucceeded)}
		if id%2 == 1 {
			x.Root, x.Booking = id, booking
		}
		e.Add(&orrerypb.ArchiveRow{Number: id, Body: &orrerypb.ArchiveRow_Execution{Execution: x}})
	}
	return e
}

func TestTheChainsOfDueTimesTakeNoRoom(t *testing.T) {
	if e := withChains(MaxChainRows, ""); len(e.chains.ends) > 0 || LacksChains(e) {
		t.Errorf("%d chains are kept", len(e.chains.ends))
	}
}

func TestTheLatestChainsAreKeptWhole(t *testing.T) {
	e := withChains(MaxChainRows, "k")
	all := ChainsIn(e)
	if len(all) != MaxChainRows/2 || !LacksChains(e) {
		t.Fatalf("%d chains are kept", len(all))
	}
	if oldest := all[0]; len(oldest) != 2 || oldest[0].Id != MaxChainRows+1 {
		t.Errorf("the oldest is %v", oldest)
	}
}
