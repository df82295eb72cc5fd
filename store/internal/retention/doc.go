// Package retention removes old data from the state. It has two commands:
//
//   - Forget enforces the cluster's limits of age and size. It drops closed executions, stored answers to requests,
//     audit entries, done bookings and ended pauses. The leader computes the command with [Plan].
//   - ClearHistory deletes the history of one job and resets its counters, at a user's request.
//
// The package owns no key space. It chooses what to remove, and has the owner of each record remove it. The only
// fields that it writes itself are the statistics of a job whose history is cleared. A job's own history limit is
// enforced by package history, whenever an execution ends.
//
// Begin with [Plan] and [ForgetCommand].
package retention
