package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// The fault clone copies the files of a remote worker to another machine, whose agent competes for the links. The
// processes of both count as the member's. A copy excuses nothing until a server has accepted it.

// clone starts a copy of a remote worker, which is switched off after d, or when its key is void.
func (x executor) clone(of *member, d time.Duration) {
	r, original := of.remote, of.machine.(*modelMachine)
	switch {
	case r.copy != nil:
		x.nemesis.Skip("the worker has a copy already")
		return
	case r.admission == 0, r.removed, r.released, !original.dir.accepted:
		x.nemesis.Skip("the worker has no valid key")
		return
	}
	r.copies++
	m := x.newNamesake(fmt.Sprintf("copy-%d-of-%s", r.copies, of.name), of)
	m.slots = of.slots
	m.hasSpare = of.hasSpare
	m.resources = of.resources
	m.runAs = of.runAs
	r.copy = m
	m.machine.(*modelMachine).copyFrom(original)
	x.noteWorker(promise.WorkerEvent{Kind: promise.Copied, Worker: of.name, Admission: r.admission})
	m.start()
	x.nemesis.EndAfter(d, func() {
		if r.copy == m {
			of.endCopy()
		}
	})
}

// followCopy records that a server has accepted a machine of a remote worker. Once that was a copy, each may take the
// place of another.
func (m *member) followCopy() {
	of := m.world.named[m.identity()]
	if m != of {
		m.world.probe(probeCopyAccepted)
		m.remote.displaced = true
	}
	if m == m.remote.copy {
		of.endFaults(scenario.Clone)
		of.beginFault(scenario.Clone)
	}
	if m.remote.displaced {
		of.beginFault(promise.Replaced)
		of.endFaults(promise.Replaced)
	}
}

// endCopy switches the copy of a member off for good, if it has one.
func (m *member) endCopy() {
	if m.remote == nil || m.remote.copy == nil {
		return
	}
	w, other := m.world, m.remote.copy
	m.remote.copy = nil
	other.abandonProcesses()
	w.abandoned = append(w.abandoned, &abandoned{supervisor: other.supervisor, power: other.power, at: w.now})
	other.losePower()
	m.endFaults(scenario.Clone)
}

// awaitsOriginal reports whether an execution has a process on a machine that a copy has displaced. An operator lets
// that come back, instead of cancelling it.
func (w *World) awaitsOriginal(x *orrerypb.ExecutionRecord) bool {
	return slices.ContainsFunc(x.GetSlots(), func(slot *orrerypb.SlotRecord) bool {
		m := w.named[slot.GetMember()]
		return m != nil && m.remote != nil && m.remote.displaced &&
			m.supervisor.Run(execution.Fence(slot.GetFence())) != nil
	})
}
