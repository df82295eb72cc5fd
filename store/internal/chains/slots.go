package chains

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// Bound cuts a slot whose attempt has ended down to its share of the record. The spools have all attempts with their
// output. final says that no attempt follows, so that its results count.
func Bound(p *orrerypb.Progress, slot *orrerypb.SlotRecord, final bool) {
	last := facts.LastAttempt(slot)
	results := proto.Size(&orrerypb.Values{Plain: last.Result.GetResults(), Sealed: slot.Handed.GetSealed()})
	fits := p.ResultBytes+uint64(results) <= values.MaxResultBytes
	switch {
	case results == 0:
	case final && fits:
		p.ResultBytes += uint64(results)
	case final || results > values.MaxResultBytes/int(p.Slots):
		last.Result = values.WithResults(last.Result, nil)
		slot.Handed = nil
		slot.ResultsCut = true
		results = 0
	}
	surplus := func() int { return proto.Size(slot) - proto.Size(slot.Item) - results - txn.MaxSlotsBytes/int(p.Slots) }
	for len(slot.Attempts) > 1 && surplus() > 0 {
		slot.Attempts = slot.Attempts[1:]
	}
	if h := slot.Handed; h != nil && surplus() > 0 {
		h.Output = nil
		h.Stdout = nil
		h.Cut = true
	}
	if cut := min(surplus(), len(last.Result.GetOutput())); cut > 0 {
		last.Result = proto.CloneOf(last.Result) // the entry must not be modified
		last.Result.Output = last.Result.Output[cut:]
		last.Result.Truncated = true
	}
}
