package agent

import "time"

// recallDropped gives the state the report of dropped writes that its first snapshot lacks.
func (m *clusterMember) recallDropped() {
	dropped, err := m.raft.DroppedBeforeSnapshot()
	if err != nil {
		m.log.Warn("cannot check whether an upgrade has dropped writes", "error", err)
	}
	for _, d := range dropped {
		m.log.Error("an upgrade to release f67f7f8 dropped a confirmed write of a job: see orrery job dropped",
			"job", d.GetJob(), "written", time.Unix(0, d.GetAtNs()).UTC())
	}
	m.state.RecallDropped(dropped)
}
