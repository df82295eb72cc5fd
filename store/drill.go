package store

import "github.com/orrery-scheduler/orrery/proto/orrerypb"

// A drill is a restore of production's snapshot into a second cluster, for practice. The state then refuses every
// command that reaches out, and queues no notification. The leader's queries hide the triggers and the waiting work, so
// that its actors neither touch production's files and messages nor propose in vain.

// reachesOut reports whether a command may start a job, accept work that the cluster would never do, resume the
// schedule or set an archive.
func reachesOut(command *orrerypb.Command) bool {
	switch b := command.Body.(type) {
	case *orrerypb.Command_Fire, *orrerypb.Command_Trigger, *orrerypb.Command_Assign, *orrerypb.Command_Repair,
		*orrerypb.Command_StartBackfill, *orrerypb.Command_RerunEarly, *orrerypb.Command_Book, *orrerypb.Command_Ping:
		return true
	case *orrerypb.Command_SetPaused:
		return !b.SetPaused.GetPaused() && !b.SetPaused.GetWrites()
	case *orrerypb.Command_SetArchive:
		return b.SetArchive.GetLocation() != nil
	}
	return false
}
