// Package event names the kinds of events. An event reports one change that a log entry has made to the state, and the
// leader's actors react to events. The kinds are a closed list, and their texts are released, so they never change.
//
// All kinds share the message orrerypb.Event. Every event has the index of its log entry, its position among the
// entry's events, and the timestamp of its command. An event about a job also has the job's name, uid, version and
// scope. An event about an execution adds the execution's id, cause and backfill. The comment of each kind names the
// further fields that matter for that kind.
//
// A slot is the part of an execution for one member or one item, and has its own attempts.
package event
