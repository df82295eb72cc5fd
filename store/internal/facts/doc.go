// Package facts answers questions about the record of a job or an execution, such as "has it started?". Its functions
// are pure: they read only their arguments, and modify nothing. Commands, queries and indices share them, and so agree
// on what a record means.
//
// Instants are Unix nanoseconds, and 0 means none. The comments use these terms:
//
//   - An execution is open until it has an outcome, and closed afterwards.
//   - A slot is the part of an execution for one member or one item. Each slot has its own attempts.
//   - A fan-out is an execution whose slots start a few at a time. Its field Progress counts the slots by state.
//   - A lane is one of a job's queues of executions that may not start yet. Package index lists the lanes.
//   - A repair is an execution that takes the place of an unsuccessful execution, its original.
package facts
