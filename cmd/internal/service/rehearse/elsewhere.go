package rehearse

import (
	"github.com/orrery-scheduler/orrery/actors"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// runElsewhere plays the machine of a job elsewhere that is due: it starts on time, and takes no slot.
func (w *world) runElsewhere(due *orrerypb.Event) {
	result := w.draw(&member{}, actors.StartProcess{
		Run: &orrerypb.RunAttempt{Uid: due.GetUid(), DueNs: due.GetDueNs()},
	})
	start := &orrerypb.PingRequest{Signal: &orrerypb.PingRequest_Start{Start: true}}
	end := &orrerypb.PingRequest{Signal: &orrerypb.PingRequest_ExitCode{ExitCode: uint32(result.ExitCode)}}
	send := func(p *orrerypb.PingRequest) {
		p.RunId = wire.Time(due.GetDueNs()).String()
		ping := &orrerypb.Ping{
			Request: p,
			Base:    &orrerypb.JobBase{Uid: due.GetUid(), Version: due.GetVersion()},
			Date:    due.GetDate(),
		}
		w.propose(&orrerypb.Command{
			AtNs:     wire.Nanos(w.clock()),
			Revision: w.state.Meta().GetRevision(),
			Body:     &orrerypb.Command_Ping{Ping: ping},
		})
	}
	send(start)
	w.at(result.Finished, func() { send(end) })
}
