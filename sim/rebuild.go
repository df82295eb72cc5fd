package sim

import "github.com/orrery-scheduler/orrery/store"

// loseCluster destroys the machines, with their disks and processes. Folders, the broker and the bucket survive.
// Workers that are kept run on, and hear nothing of the next cluster until their agents restart.
func (w *World) loseCluster(keepWorkers bool) {
	w.operator.cluster++
	w.secret++
	clear(w.entries)
	for _, m := range w.members {
		if m.server || !keepWorkers {
			m.loseMachine()
		}
	}
	w.history.Break(w.replica, w.now, nil, func() *store.State {
		empty, err := store.Open()
		must(err)
		w.applyKnobs(empty)
		w.replica.Close()
		w.replica = empty
		return empty
	})
}

// loseMachine gives a member an empty machine. Its clock, and the faults that hit its name, stay.
func (m *member) loseMachine() {
	m.losePower()
	m.leaveFormerCluster()
	former := m.machine.(*modelMachine)
	m.tearGen++
	must(m.setUp())
	m.machine.(*modelMachine).after = former.incarnation // by a correct clock, it starts later
	m.applyDegradations()
}

// leaveFormerCluster ends and forgets the attempts of a cluster that is lost, as an agent does when it moves to
// another.
func (m *member) leaveFormerCluster() {
	if m.cluster == m.world.operator.cluster {
		return
	}
	m.cluster = m.world.operator.cluster
	m.abandonProcesses()
	m.power.dead = true
	m.supervisor.PowerLoss()
	m.supervisor = nil
	clear(m.processIndex)
	m.startSupervisor()
}

// startNewCluster starts the agents of the empty machines, and restarts those that still belong to the lost cluster.
func (w *World) startNewCluster() {
	w.note(Faulted, "", "", nil, "restart all, as a new cluster")
	for _, m := range w.members {
		if m.cluster != w.operator.cluster {
			m.kill(false)
		}
		m.start()
	}
}
