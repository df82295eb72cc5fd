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
// # Where to begin
//
// commands.go takes each command through the same checks, and hands it to a package in store/internal. To follow an
// execution, read these packages in this order:
//
//	starts   a due time, a user or a parent job creates the execution
//	life     the execution waits for other jobs, an approval, the end of a pause, and its turn
//	runs     the leader assigns members to it, and reports their results
//	life     the execution is retried or closed; life.Close lists all that follows from its end
//	repairs  if it has failed, a user runs it again or marks it as done
//
// # The levels
//
// Each package in store/internal imports only those listed before it. The first group knows nothing of executions:
//
//	kv        the ordered map, its hash, and views of a point in time
//	peek      single fields of an encoded record
//	records   the table of key spaces
//	snapshot  the map as a stream
//	listing   filters, orders and pages
//	fired     a compact set of due times
//	apply     what all commands share, and the form in which each is declared
//	teams     each team's share of a table
//	requests  the answers that retried requests get
//	notices   the outbox of notifications
//	archive   the archive's outbox
//	audit     the audit log
//	auth      roles, tokens, logins and remote workers
//	secrets   sealed secrets
//
// The next group reads and interprets records, and writes none:
//
//	pick     two small generic functions
//	field    the numbers of the fields that peek reads
//	event    the kinds of events
//	action   the actions of the audit log
//	answers  refusals that several commands share
//	load     records and lists of ids, by their keys
//	spans    histograms of run times
//	facts    what the record of a job or an execution says, such as whether it has started
//	defs     parsed jobs, calendars, pauses, resources and scopes
//	values   the parameters and results of an execution
//	index    the index keys, counters and timers that follow from a record
//	cache    what the state derives from the records and keeps in memory
//
// All later packages are functions over a transaction or a query:
//
//	txn   the state's data; loads and saves jobs and executions, and keeps their indices
//	lazy  jobs and executions that a query decodes only as far as needed
//
// These packages keep the books. None of them admits or closes an execution:
//
//	dues      which due times a job has fired
//	stats     counters, costs and run times
//	history   which closed executions stay, and their rows in the archive
//	limits    how full the shared tables are
//	notes     what a conversion has to tell about jobs
//	alerts    what is notified, and what is acknowledged
//	owed      work that is left undone
//	catalog   stored calendars, pauses, resources and scopes, and the versions of jobs
//	bookings  the records of bookings and backfills
//	chains    what runs next, and the values and items that it receives
//	attempts  slots, back-off and fan-out
//
// Closing one execution can admit, start or close others, so that whole cycle is one package:
//
//	life  admit, wait, start, close
//
// The commands build on the cycle:
//
//	runs       commands on existing executions
//	repairs    commands on undone work
//	starts     commands that create executions
//	edits      commands on definitions and settings
//	retention  commands that forget old records
//	upgrade    the command that raises the state's version
//
// The last group reads the state, or handles it as a whole:
//
//	forecast    whether a job will finish in time
//	concerns    what needs attention
//	reads       the queries of clients
//	leader      the queries of the leader's actors
//	backup      what a restore does to a backup
//	invariants  the checks of all records, for tests and the simulator
package store
