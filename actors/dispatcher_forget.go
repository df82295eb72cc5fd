package actors

// memberForgotten stops counting on a member that the Roster no longer lists. Its session and its attempts end as those
// of any silent member.
func (d *Dispatcher) memberForgotten(name string) {
	if m := d.members[name]; m != nil {
		m.known = false
		d.withdrawReport(m)
	}
}

// dropIfGone drops a member without a session or attempts, unless it is expected back. One that has left stays until
// the state has dropped its boot id, which nothing else would remove.
func (d *Dispatcher) dropIfGone(m *member) {
	gone := !m.known
	if m.roster.Status == MemberLeft {
		gone = m.bootIDRemoved
	}
	if gone {
		d.withdrawReport(m)
		delete(d.members, m.name)
		d.sorted = nil
	}
}

// withdrawReport takes back the last [MemberReported], so that it does not stand for the next holder of the name.
func (d *Dispatcher) withdrawReport(m *member) {
	if len(m.resources) == 0 && len(m.problems) == 0 && m.runAs == "" && m.missing == 0 {
		return
	}
	m.resources = nil
	m.problems = nil
	m.runAs = ""
	m.missing = 0
	d.env.Emit(MemberReported{Member: m.name})
}

// isGivenUp reports whether a person has deleted a silent member of the gossip. A member that leaves by itself names its
// incarnation.
func (m *member) isGivenUp() bool {
	return m.roster.Status == MemberLeft && m.roster.Incarnation == 0 && !m.remote()
}
