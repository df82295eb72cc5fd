// Package engine runs scenarios with real agents: the same files that package sim runs on a
// virtual clock, here in real time, with processes that are killed, stopped and cut off.
// The same promises check both. Here the history comes from the process log that jobs write, the requests
// and answers of clients, and the logs on the servers' disks at the end.
//
// Runs are not repeatable. The seed decides the random choices (times and targets of
// faults, client requests, behavior of processes), but not how long anything takes.
package engine
