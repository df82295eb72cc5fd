// Package succession makes an unfit leader hand over to another server.
//
// Raft keeps a leader as long as its heartbeats reach a majority of the servers, however badly the leader does its
// work. The [Monitor] hands over if this server is overloaded, if its links are poor, or if it cannot reach the
// workers. A bad disk is not judged here: the log hands over for that reason by itself.
//
// The package proposes no command. monitor.go decides whether to hand over, and successor.go to which server.
// routes.go finds out which servers reach which workers.
package succession
