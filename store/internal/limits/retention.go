package limits

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// RoutineTable has the closed executions that are no failure, miss or repair, by job and scope. Skips count as older
// than all runs.
var RoutineTable = &kv.Table{
	Space:   records.Executions.Prefix,
	GroupOf: scopeOfRoutineOwner,
	Read: func(key, value string) (kv.Row, bool) {
		var uid, outcome, missed, cause uint64
		var scope string
		for f := (peek.Field{}); value != ""; { // in one pass: a full history has a million records
			switch f, value = peek.Next(value); f.At {
			case field.ExecutionUID:
				uid = f.Number
			case field.ExecutionOutcome:
				outcome = f.Number
			case field.ExecutionMissed:
				missed = f.Number
			case field.ExecutionCause:
				cause = f.Number
			case field.ExecutionScope:
				scope = f.Bytes
			}
		}
		if outcome == 0 || history.IsNotable(uint32(outcome), missed != 0, uint32(cause)) {
			return kv.Row{}, false
		}
		age := pick.If(orrery.Outcome(outcome) == orrery.OutcomeSkipped, "0", "1") + key[len(key)-records.Digits:]
		return kv.Row{Owner: records.Number(uid) + scope, Size: 1, Age: age}, true
	},
}

// scopeOfRoutineOwner returns the scope in an owner of RoutineTable, which follows the uid.
func scopeOfRoutineOwner(owner string) string { return owner[records.Digits:] }
