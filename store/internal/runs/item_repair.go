package runs

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

func RefuseWithoutItems(x *txn.Execution) *orrerypb.Answer {
	return apply.Refuse(orrery.Conflict,
		"execution %d has no items: it has not started, or its job has none of each, parallel and stop_after%s",
		x.Id, AdviseOnAbsent(x))
}
