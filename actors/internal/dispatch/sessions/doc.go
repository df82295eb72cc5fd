// Package sessions handles the members' heartbeats. A session is a member's registration with one leader. A lease is
// the period in which the member may start attempts and keep exclusive attempts running.
//
//	no session ──heartbeat with inventory──▶ open ──heartbeat that names the session──▶ confirmed
//	    ▲                                      │                                            │
//	    └────────silent for lost_after─────────┴────────────────────────────────────────────┘
//
// The leader renews a lease by answering a heartbeat with a grant. The grant first waits for a quorum check, in which a
// majority of the servers confirms that the leader still leads. The check must begin after the heartbeat has arrived.
// Not every heartbeat gets a grant: if several heartbeats of one member arrive before the next check begins, only the
// latest is granted, and a check that fails grants none.
//
// The member counts its lease from when it sent the heartbeat, and the leader counts lost_after from when the heartbeat
// arrived. So the lease has run out by the time the leader declares the member's attempts lost.
//
// The package writes [members.Member.Session], and passes the content of heartbeats to other parts of the Dispatcher.
// It proposes no command. Begin with [Registry.Heartbeat], and then read leases.go.
package sessions
