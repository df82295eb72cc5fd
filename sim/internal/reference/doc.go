// Package reference is a small sequential scheduler that says what Orrery means. It has no network, no log and no
// leader, and imports nothing of the product. Package blackbox holds real runs against it.
//
// A [Scheduler] changes in two ways. Users act on it: [Scheduler.Put], [Scheduler.RunByHand], [Scheduler.Book] and so
// on. And it takes the steps of its [Scheduler.Agenda]: a due time fires, a run starts, an attempt ends. [Play] takes
// each step at its earliest time. A real cluster may choose the order of steps that are due together, the members, and
// the jitter of a back-off. Everything else follows from the rules here.
//
// The files follow the life of a run, and are best read in this order:
//
//	scheduler.go  jobs, runs, and the agenda
//	jobs.go       writing and deleting definitions; with rename.go, detach.go and credentials.go
//	refusals.go   which requests are refused; with refusals_writes.go
//	due.go        due times, and those that were missed; with schedule.go and calendar.go
//	pauses.go     pauses of jobs and of members
//	requests.go   runs by hand and backfills; with repair.go, redo.go, bookings.go, triggers.go and pings.go
//	waits.go      waiting for other jobs, and while the job is paused or disabled; with approval.go and misfit.go
//	overlap.go    waiting for the job's own runs
//	placement.go  members, scopes and resources; with order.go, headroom.go, member_of.go and unplaced.go
//	items.go      the items of a run, and when its parts become due; with rows.go
//	attempts.go   processes, time limits and retries; with take_over.go
//	outcome.go    how a run ends; with chain.go, follow.go and values.go for what follows
//	resume.go     a member comes back with a lost attempt
//	restore.go    a snapshot is restored; with snapshot.go, and held.go for the bookings that are in doubt
//	notify.go     notifications; with finish_by.go, forecast.go, owed.go and undone.go
//
// The other files have no rules. Those named tolerance_*.go say how far a real cluster may differ from the rules, and
// docs/dev/reference.md gives the reasons. recall.go follows a cluster that the rules do not cover, effort.go bounds
// the work, and play.go runs the scheduler alone.
//
// All times count from [Cluster.Start]. Dates are written 2006-01-02.
package reference
