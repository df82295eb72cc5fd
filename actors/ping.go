package actors

import (
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ping returns the command for a ping. A run elsewhere starts at its due time, so its ping races with the
// Scheduler, and wins if its machine's clock is ahead. The command therefore decides that due time itself.
func (e jobEdit) ping(request *orrerypb.PingRequest) (*orrerypb.Command_Ping, error) {
	if e.Definition == nil { // not proposed, or anyone could fill the log by guessing UUIDs
		return nil, check.Errorf(check.NotFound, "no job has this name or uuid")
	}
	command := &orrerypb.Ping{Request: request, Base: e.Base(), Date: int32(e.Job.DateAt(e.Config, e.at))}
	if schedule, head := e.timeline(); schedule != nil && e.Job.Elsewhere() && !request.GetLog() {
		if schedule.ClaimsEarly(head, e.at) {
			e.at = head
		}
		decision, _ := e.decide()
		command.Decision = decisionOrNil(decision, schedule)
	}
	return &orrerypb.Command_Ping{Ping: command}, nil
}
