// Package demo runs a small company on a throwaway cluster, for orrery demo.
//
// The members are ordinary agents, each in its own process, and know nothing of the demo. The printed address is a
// proxy in front of them, which also logs callers in, marks the pages as a demo and kills the leader on request.
// The company's past is simulated, and restored from a snapshot.
package demo
