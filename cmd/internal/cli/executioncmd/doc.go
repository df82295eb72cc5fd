// Package executioncmd has `orrery execution`, and the verbs of `orrery job` that start or list executions: run, retry
// and history.
//
// An execution that runs on several members, or for several items, has one part for each, with an ID such as 17.3. A
// repair is an execution that takes the place of an unsuccessful one: a retry, or the record that the work was done by
// hand. The attention list is the cluster's list of the problems of jobs; each entry has a cure, the action that
// resolves the problem.
//
// Begin with execution.go. find.go and find_only.go decide which execution the arguments mean.
package executioncmd
