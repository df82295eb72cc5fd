// Package chains decides which jobs run after an execution has ended, and what those jobs receive from the execution.
//
// A job that lists another job under the key needs is a child, or dependent, of that parent job. The package uses these
// terms:
//
//   - A tree is a root execution together with all executions that ran after the root, directly or indirectly.
//   - An end is the summary of a closed execution that children see: outcome, results and output. Its type is
//     [orrerypb.Parent].
//   - The outbox has one row for each child that must run and has no execution yet.
//   - A slot is the part of an execution for one member or item. An execution has no slots until it gets its members.
//   - A fan-out is an execution that works through a list of items or, as a roll, through a list of members. An item
//     row records the state of one such item or member.
//   - A repair is a new execution that takes the place of an unsuccessful execution. A run is a first execution
//     together with its repairs.
//   - A sealed value is a secret parameter or result in encrypted form.
//
// The package maintains the key spaces [records.Trees] and [records.ChainOutbox], and each job's count of outbox rows.
// In an execution it writes the place in the tree, the parents and inherited parameters, the results and output that
// are kept for children, the members that member_of allows, and everything that a repair takes over from the repaired
// execution.
//
// Begin with [ContinueAfter], which queues the children of a closed execution, and [TakeFromOutbox], which turns a
// queued child into an execution. [NewRepair] creates repairs, and [PlanItems] selects the items of a fan-out.
//
// The package neither admits nor closes executions. Callers pass each new execution on to package life.
package chains
