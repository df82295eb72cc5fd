// Package store implements the replicated state of the scheduler: its records, the function
// that changes them, queries, and the interfaces to the log and the disk.
//
// The state depends only on the applied entries and their order. [State.Apply] uses neither
// clocks nor randomness; commands carry whatever is not in the state. Each command names what it
// was computed from (uid, version, head, fence) and is rejected without effect if that is
// outdated, so late and duplicate commands are harmless.
//
// The package starts nothing, sends nothing and waits for nothing: changes are reported as
// events, and handled elsewhere.
//
// # The life of a run
//
// commands.go lists the commands, and takes each through the same checks. Then read, in this order:
//
//	fire.go     a due time becomes an execution; so do trigger.go, booking.go, backfill.go, boot.go and ping.go
//	admit.go    it passes the conditions for a start: wait.go, approval.go, hold.go, overlap.go, resource.go
//	assign.go   it gets members, and its slots their attempts; fan_out.go starts many slots one by one
//	finish.go   an attempt ends, and retry.go decides whether another follows
//	close.go    the execution ends, and notify.go and alerts.go report that
//	chain.go    the jobs after it run; follow_items.go hands them its items, and member_of.go its member
//	undone.go   or its work stays undone; owed.go says what can make up for it, and attention*.go list it
//	repair.go   it runs again, if a user asks for that; item_*.go handle single items
//	resume.go   or it continues, if a member comes back with a lost attempt; reopen.go takes its end back
//	history.go  it is kept, until retention.go drops it
//
// A run leaves that path in cancel.go, withdraw.go, unplaced.go, start_deadline.go, stranded.go and orphan.go. Jobs are
// written in job_*.go, and calendars, pauses, resources and scopes in named.go. Reads are in query*.go, and
// restores in backup*.go.
//
// # Below it
//
// The packages in store/internal know nothing of a run's life. Each imports only those above it:
//
//	kv        the ordered map, its hash, and views of a point in time
//	peek      single fields of an encoded record
//	records   the table of key spaces
//	snapshot  the map as a stream
//	listing   filters, orders and pages
//	fired     the due times that a job has fired
//	apply     what all commands share, and the form in which each is declared
//	teams     each team's share of a table
//	requests  the answers that retries get
//	notices   the outbox of notifications
//	archive   the archive's outbox
//	audit     the audit log
//	access    roles, tokens, logins and remote workers
//	secrets   sealed secrets
package store
