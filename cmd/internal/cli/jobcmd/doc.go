// Package jobcmd has `orrery job`: the verbs that list, define, enable and backfill jobs, and those that work through
// the attention list. That list holds the problems of jobs, each with its cause and its cure, the action that resolves
// the problem.
//
// Begin with job.go. The verbs run, retry and history are in package executioncmd, and import is in package importcmd.
package jobcmd
