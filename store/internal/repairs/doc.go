// Package repairs applies the commands with which users deal with work that has not succeeded. A user has three
// choices:
//
//   - Retry the execution. This creates a repair: a new execution that takes the place of the old one.
//   - Mark the execution as done. This creates a repair that succeeds at once, without running.
//   - Dismiss the work. It then no longer needs attention, but does not count as a success, so no dependent job runs.
//     Dismissed work can still be retried.
//
// A success that was wrong can be redone. That creates a repair too, after which the later jobs run again.
//
// A repair joins the old execution's tree, which consists of all executions of one pass through a chain of jobs. There
// the repair's outcome replaces the old outcome, so the jobs that were waiting for a success now run. For this purpose
// a tree is kept as long as the history has one of its unsuccessful executions, or an execution that they ran after.
//
// The package owns no key space. In a repair it writes what the user has asked for: the given values, the chosen items,
// and the mark as done with its results. It also marks executions, bookings and jobs as dismissed. Package chains
// builds the repair, package life admits and closes it, and package owed keeps the records of undone work. Automatic
// retries of an attempt are not repairs, and are decided in package life.
//
// Begin with the functions repair and dismiss, which apply the two [Commands]. [StartInBackfill] creates repairs as
// part of a backfill.
package repairs
