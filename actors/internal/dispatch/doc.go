// Package dispatch implements the Dispatcher, the leader's actor that decides where executions run and sees their
// attempts through. It is one actor, made of parts. Each part is a package that imports only parts above it in this
// list:
//
//	leadership  the term, the settings and the time; proposals and queries
//	members     the table of members, and the quality of the links to them
//	clocks      finds and corrects the cluster's time
//	succession  hands over if another server would lead better
//	attempts    sends the assigned attempts, and commits their results or their loss
//	placing     chooses members for due times and for waiting work
//	duties      boot jobs, absent workers, watches, bursts, and the state's version
//	sessions    heartbeats and leases
//
// This package routes messages and events to the parts, and decides the order in which they act. No part can call the
// Dispatcher. If something that a part has done matters to a later part, the method returns that fact. Begin with
// [Dispatcher.Receive], and then read tick.go.
//
// Recordings serialize the Dispatcher by reflection, and restore shared pointers but not functions. So a part stores no
// function other than one that stops a timer, and no pointer to a field of another struct.
//
// The tests of this package drive the whole Dispatcher by messages, over a real state.
package dispatch
