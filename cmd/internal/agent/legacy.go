package agent

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// fromOlderLeader gives an attempt the meaning that it has for the release of the leader that sent it. It does not
// modify its argument.
func fromOlderLeader(run *orrerypb.RunAttempt) *orrerypb.RunAttempt {
	switch {
	case run.GetCluster() == "" && run.GetDate() == 0: // a release before 1.0.0, all of whose jobs are legacy
		run = proto.CloneOf(run)
		run.Legacy = true
		return wire.TranslateLegacy(run)
	case run.GetTotal() == 0 && run.GetParams() != nil: // 1.0.0, which allows a / in every value
		run = proto.CloneOf(run)
		run.SlashParams = slices.Concat(
			slices.Sorted(maps.Keys(run.Params.Plain)),
			slices.Sorted(maps.Keys(run.Params.Sealed)),
		)
	}
	return run
}
