// Package owed decides which runs are owed, and keeps the records of the work that runs have left undone.
//
// If Monday's backup fails, Tuesday's backup makes up for it. But if the invoice for acme fails, the invoice for
// globex does not. A run such as acme's is owed: no run for other work makes it needless. A run's work is identified
// by a [work.Key]: its date, its subject (a digest of its booking key, or of its own values and chosen items), and
// sometimes its due time and its chain. Subject 0 is the job's regular work.
// Whether a run is owed is decided once, when the run is created. Repairs, and the later
// runs of a chain, inherit the answer.
//
// A run that fails, is missed or is dropped leaves an undone record in its job. The record is independent of the
// history, and stays until the work is done or a person dismisses it. Each piece of owed work has its own record. All
// other runs of a job share one record for failures and one for misses, which the next regular success removes. Only
// the failed boots of each member are kept apart. The reasons are in docs/dev/decisions/016, and the simulator's
// promise owed-visible checks that undone work stays listed.
//
// The package owns records.Undone and records.UndoneAges. In a job it writes the counts of these records and the
// latest date done, and it ends the job's lateness. In an execution it writes which work the run is for, whether that
// is owed, and whether the history must keep the run for a repair. It starts, skips and retries nothing: package life
// asks it which runs may be dropped, and package concerns presents the records to users.
//
// Begin with [Mark], for a new execution, and [Track], for one that has ended. [Standings] says
// where work stands before it starts.
package owed
