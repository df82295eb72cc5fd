// Package edits applies the commands that change what users define: jobs, named definitions (calendars, pauses,
// resources and scopes), the cluster's settings, and the cluster-wide pauses of the schedule and of writes. [Commands]
// lists them. Begin reading at putJob.
//
// # Checks come first, and must not write
//
// A refused command is not rolled back, so each command makes all its checks before it changes anything. A function
// named check… returns the refusal, or nil if the check passes. A function named permit… checks the roles of the
// command's author.
//
// A trial runs the same checks for plans, which show users what a write would do: see [Trial]. A trial is a query that
// one server answers outside the log, so checks must not write: that server's state would differ from the others'.
//
// # Versions and due times
//
// Every edit of a job adds a version of its definition, even if the edit only disables or renames the job. This package
// evaluates no schedule. The leader computes the job's next due time and puts it into the command, along with a
// decision about the due times that have passed under the old version. Applying that decision is called settling.
//
// A job's parents are the jobs that it lists in needs or wait_for, and the job is their dependent.
//
// # What it writes
//
// The package writes the versions of jobs (records.Definitions) and the index of their names (records.Names). In a
// job's state it sets the name, version, scope and disabled flag, and the imported counters of a new job. In the
// state's metadata it sets the settings and the two pauses. A rename also replaces the name in executions and their
// waivers, chain trees, backfills, finish_by forecasts and the pauses in force.
//
// Package catalog stores named definitions and the indices between definitions. Package life decides what an edit means
// for open executions. A definition's syntax is validated before the command is proposed.
package edits
