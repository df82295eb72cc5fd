// Package index computes the index keys, timers and counters that follow from the record of an execution or a job. It
// writes no key itself. A transaction computes an execution's keys when it loads the record and again when it saves the
// record, and writes the difference. So a command only changes fields, and the indices follow. Package invariants
// checks a whole state with the same functions.
//
// An execution that has not started waits in two stages. First it waits in a lane, one of its job's queues, until
// nothing forbids its start; see [LaneOf]. Then it is ready, and waits for members and resources with the executions of
// all jobs, in the order of their [Turn].
//
// Begin with [KeysOf] and [CountsOf]. Package records describes each index. Package store publishes [Turn], [Timer] and
// [TimerKind] as aliases, so they must gain no exported method or field.
package index
