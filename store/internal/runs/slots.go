package runs

import (
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/attempts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// boundLate cuts a late result, which decides nothing, down to a part of its slot's share of the record.
func boundLate(p *orrerypb.Progress, a *orrerypb.AttemptRecord) {
	if share := txn.MaxSlotsBytes / int(p.Slots) / attempts.AttemptsKept; proto.Size(a.Result) > share {
		a.Result = values.WithResults(a.Result, nil)
		if cut := len(a.Result.Output) - share; cut > 0 {
			a.Result.Output = a.Result.Output[cut:]
			a.Result.Truncated = true
		}
	}
}
