package store

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Most jobs need an approval here, and edits add, change and remove it among all other commands.
func TestAnySequenceWithApprovalsKeepsTheInvariants(t *testing.T) {
	rules := []*orrerypb.ApprovalRule{{}, {WithinNs: 5e9}, {SecondPerson: true}, nil}
	rapid.Check(t, func(t *rapid.T) {
		m := newMachine(t)
		defer m.close()
		for range 60 {
			e := m.entry(t)
			for _, command := range e.Commands {
				for _, put := range append(command.GetWriteJobs().GetPuts(), command.GetPutJob()) {
					if put != nil {
						put.Job.Approval = rapid.SampledFrom(rules).Draw(t, "rule")
					}
				}
			}
			e.Commands = append(e.Commands, m.answer(t))
			m.apply(t, e)
			m.check(t)
			m.now++
		}
	})
}

// answer draws the approval or the rejection of an open execution, or of none.
func (m *machine) answer(t *rapid.T) *orrerypb.Command {
	var open []uint64
	m.servers[0].data.KV.View(func(view *kv.Tx) { open = records.AllIDs(view, records.Open.Prefix) })
	approve := &orrerypb.Approve{
		Execution: rapid.SampledFrom(append(open, 0, 0)).Draw(t, "answered"),
		Reject:    rapid.IntRange(0, 4).Draw(t, "verdict") == 4,
	}
	return &orrerypb.Command{
		AtNs: m.ns(m.now), Author: personNamed("approver"), Body: &orrerypb.Command_Approve{Approve: approve},
	}
}
