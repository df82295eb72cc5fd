// Package clocks keeps the cluster's time, by which the leader stamps commands and decides what is due.
//
// The time passes from leader to leader: each grant of a lease carries the time and each heartbeat returns it, so a new
// leader usually knows it. If no server knows the time, the leader computes it from the members' wall clocks (find.go).
// From then on the time follows the median of those clocks (follow.go). A small error is slewed, which means corrected
// gradually, and a large error is stepped. Remote workers are not trusted, so their clocks do not count.
//
// The package writes [leadership.State.Clock], and proposes the command SetClock. Begin with keeper.go.
package clocks
