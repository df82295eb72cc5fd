// Package actors implements a member's decisions. Each actor is a plain struct that handles one message at a time, in
// files named after it. Its only access to the world is its [Env] and the ports that it was given, so the same actors
// run in the simulator and over real networks.
//
// # The design
//
// Four actors are the heart of the scheduler:
//
//   - The [Scheduler], on the leader, decides when a job runs.
//   - The [Executor], on every member, runs the job and reports the result.
//   - The [Chain], on the leader, starts the jobs that follow another job.
//   - The [Store], on every server, applies the replicated log to the state, and tells the others what has changed.
//
// Two more connect them. The [Dispatcher] decides where a job runs, and talks to the Executors. The [Proposer] puts all
// commands into the log.
//
//	Scheduler ──FireDue──▶ Dispatcher ──RunAttempt──▶ Executor
//	                         │      ▲                    │
//	      Fire, Assign, Finish      └────AttemptDone─────┘
//	                         ▼
//	Chain ────Trigger────▶ Proposer ──▶ log ──▶ Store ──Happened──▶ Scheduler, Dispatcher, Chain
//
// Nothing acts on an entry before it is committed. The leader's actors keep only derived state: they discard it on
// [LeadershipLost], and rebuild it from the replicated state on [LeadershipGained].
//
// # The other actors
//
// On every member, the [Gateway] serves clients, the [Roster] follows gossip, and the [Watcher] starts jobs for files
// and messages. On the leader, the [Janitor] removes old history, the [Notifier] sends notifications, and the
// [Archiver] copies history out of the cluster. On every server, the [Comparer] checks that the servers' states are
// equal.
//
// # Where to read
//
// Begin with scheduler.go, executor.go, chain.go and store.go. messages.go has what the actors say to each other.
// assembly.go says which actors run where, and package hosting wraps them for the actor library. The Dispatcher is
// large enough for packages of its own, in internal/dispatch. What those share with this package is declared in
// internal/actor, and has aliases here.
//
// The package starts no goroutines, reads no clocks and opens no files.
package actors
