// Package logscmd has `orrery logs`, which merges, follows and searches the output of many executions. An execution
// that runs on several members, or for several items, has one part for each, and every attempt of a part has its own
// output. Warnings say what the result lacks.
//
// Begin with logs.go. For the exact bytes of one execution, see `execution logs` in package executioncmd.
package logscmd
