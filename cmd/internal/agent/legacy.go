package agent

import (
	"google.golang.org/protobuf/proto"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// fromOlderLeader translates an attempt that a leader before release 1.0.0 has sent, and returns other attempts
// unchanged. Such a leader names neither the cluster nor a date, and all its jobs are legacy.
func fromOlderLeader(run *orrerypb.RunAttempt) *orrerypb.RunAttempt {
	if run.GetCluster() != "" || run.GetDate() != 0 {
		return run
	}
	run = proto.CloneOf(run)
	run.Legacy = true
	return wire.TranslateLegacy(run)
}
