// Package life takes an execution from its creation to its outcome. It decides whether the execution waits, starts, is
// retried or closes, and carries out everything that follows from its end.
//
//	Admit
//	  │
//	  ▼
//	wait_for ──▶ approval ──▶ hold ──▶ overlap ──▶ ready ──Assign──▶ running ◀──▶ back-off
//	  │             │          │          │          │                  │
//	  └─────────────┴─────┬────┴──────────┴──────────┘                  │ AfterAttempt
//	                      │ Skip, StopAttempts                          ▼
//	                      └───────────────────▶ Close ◀─────────── CloseIfDone
//	                                              │
//	                                              ▼
//	                              other executions start, or close too
//
// The first four stations are conditions at which an execution may have to wait: for other jobs to end on its date, for
// a person's approval, for the end of a hold (its job is paused or disabled), and for the job's overlap policy. It
// waits in a lane, which is one of its job's queues; see [index.LaneOf]. An execution that has passed all four has its
// turn, and is ready: it waits for the leader to find members and resources. Until it has slots (see package attempts),
// an edit or a new pause can send it back to an earlier condition. [gate.WaitOf] tells from the record where an
// execution stands.
//
// Two executions of a job are rivals if one may be dropped in favor of the other; see [owed.AreRivals]. Usually they
// are. The exception is a chained execution that is owed: only an execution with the same key can do its work.
//
// The package writes what an execution waits for, its approval request, its job version and its outcome. It also writes
// the pauses in force, a job's outcomes by date, and the end of a job or a backfill. History, statistics, alerts and
// chains belong to lower packages, which never admit or close an execution. Rights are checked by the commands in
// higher packages, and members are chosen by the leader.
//
// The functions are mutually recursive, because the end of one execution can start or close others. After a call that
// may close an execution, any other execution may have closed or even left the history. That is why loops over ids look
// each execution up again.
//
// Begin with [Admit], [Assign], [AfterAttempt] and [Close].
package life
