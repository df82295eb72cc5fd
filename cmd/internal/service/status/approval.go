package status

import (
	"fmt"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/internal/gate"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// whyUnapproved says who may approve a run, and for how long. It begins with what tells x from other runs, unless x is
// nil.
func (s *survey) whyUnapproved(k *concern, x *orrerypb.ExecutionRecord) string {
	cause := fmt.Sprintf("%s left to approve or reject it, by %s",
		api.Ago(s.now, gate.ApprovalEnds(k.Approval)), explain.Approvers(k.Approval))
	if !x.GetOwed() {
		return cause
	}
	work := api.Attention{Date: schedule.Date(x.Date).String(), Params: shownParams(x.Given), Booking: x.Booking}
	return workLabel(work) + ": " + cause
}
