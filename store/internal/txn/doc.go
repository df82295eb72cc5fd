// Package txn has the data of the replicated state, and the two ways to reach it: a [Tx] applies one log entry to a
// [State], and a [Query] reads the State for one request. The store's later packages are functions over these types.
//
// A command loads a record, changes its fields, and saves it. For an execution, that is [Tx.Execution] and
// [Tx.SaveExecution]; for a job, [Tx.Job] and [Tx.SaveJob]. Saving updates the index keys and counters at once, but the
// record itself is only encoded and written by [Tx.Flush], usually at the end of the entry. Begin reading with these
// five methods.
//
// The package writes the records of jobs, executions, slots, chain trees, backfills, daily counts and StateMeta, and
// the indices and timers that follow from jobs and executions. In an execution, it sets the identity at creation, the
// derived field State, the time of becoming ready and the slot counts of Progress, and it moves the slots and large
// fields of a fan-out into separate records and back. In a job, it maintains the counters of executions, the pause that
// holds the due time, the finish_by check, and the positions in the booking indices.
//
// The package also has what all commands share: events, answers, authorization, quotas and audit rows. It never admits,
// starts or closes an execution; package life does.
//
// Instants are Unix nanoseconds, and 0 means none. The author is the user, token or worker that sent the current
// command. A knob is a switch with which tests break one rule on purpose.
package txn
