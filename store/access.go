package store

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// This file connects the state to package access.

// The closed list of Author.way: how a caller was authenticated.
const (
	WayAnonymous     = access.WayAnonymous     // not at all, by a member without tokens
	WayConfiguration = access.WayConfiguration // by a token of the member's configuration
	WayToken         = access.WayToken         // by a token of the cluster
	WayLogin         = access.WayLogin         // by a person's login
	WayProxy         = access.WayProxy         // by a proxy that vouches for a person
	WayPipeline      = access.WayPipeline      // by the ID token of a CI system
	WayKey           = access.WayKey           // by the key of a job, which allows only to run or ping that
	WayWorker        = access.WayWorker        // by the key of a remote worker, which allows only to book its files
)

// AmbiguousEntries returns the entries of a stored scope's roles that match both an address and a group of that name,
// as they did before version 7. Each does until it is removed or gets a prefix. The record may be nil.
func AmbiguousEntries(scope *orrerypb.NamedRecord) []string { return access.AmbiguousEntries(scope) }

// DescribeLoginLeft explains to the admin of a scope that a person's login was not ended, and what to do.
func DescribeLoginLeft(who string) string { return access.DescribeLoginLeft(who) }

// Workers returns the remote worker with a name, or all by name if that is "". Removed ones are included.
func (s *State) Workers(name string) (found []*orrerypb.WorkerRecord) {
	s.data.KV.View(func(t *kv.Tx) { found = access.FindWorkers(t, name) })
	return found
}
