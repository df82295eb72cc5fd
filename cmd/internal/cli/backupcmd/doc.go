// Package backupcmd has the commands that keep data outside the cluster: `orrery snapshot`, for copies of the whole
// state, and `orrery archive`, for the bucket or shared folder to which the members write history, output and
// snapshots.
//
// The package reads and verifies snapshots itself. What a restore changes is computed by the cluster, and only printed
// here. Begin with snapshot.go.
package backupcmd
