package link

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/lineage"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// probeTimeout is how long a link may take to answer when another process presents its key. A worker whose machine
	// has lost power waits that long after its restart.
	probeTimeout = 2 * time.Second

	// copiedEvery is how often a hub reports copies of one worker. One that is restarted asks every second.
	copiedEvery = 10 * time.Minute
)

// checkProcess decides whether a process may follow the one that had a worker's latest link, and reports copies.
func (h *Hub) checkProcess(s *workerState, who hello, wantsLink bool) *refusal {
	h.mu.Lock()
	old, latest := s.link, s.latest
	claim := lineage.Claim{Next: who.process(), WantsLink: wantsLink, Last: latest.process()}
	claim.Silent = time.Since(s.heard)
	h.mu.Unlock()
	if who.Process == latest.Process && who.Incarnation == latest.Incarnation {
		return nil
	}
	if old != nil {
		claim.Answers = old.answers(probeTimeout)
		claim.Silent, _ = old.silence()
	}
	verdict, copied := lineage.Decide(claim)
	if copied {
		h.reportCopy(s, claim)
	}
	busy := old != nil && !claim.Answers && old.ctx.Err() == nil && claim.Silent < probeTimeout
	switch {
	case busy, verdict == lineage.Wait && claim.Answers:
		return refuse(ReasonLater, "another agent is still connected as %s", who.Name)
	case verdict == lineage.Wait:
		return refuse(ReasonLater, "%s seems to have run on another machine, which has %v to return: %s",
			who.Name, lineage.Hold, cureForCopy)
	case verdict == lineage.Refuse:
		return refuse(reasonClone, "another agent is connected as %s with the same key: %s", who.Name, cureForCopy)
	case verdict == lineage.Disown:
		return refuse(reasonElsewhere, "%v", ErrElsewhere)
	case verdict == lineage.Supersede:
		return &refusal{reasonSuperseded, Superseded{latest.Incarnation}.Error(), latest.Incarnation}
	}
	if old != nil {
		old.close(errReplaced)
	}
	return nil
}

const cureForCopy = "if this machine is a copy, empty its data-dir and give it another node-name"

func (who hello) process() lineage.Process {
	return lineage.Process{Origin: who.Origin, Incarnation: who.Incarnation, Address: who.address}
}

// reportCopy reports that two machines have used a worker's key, unless it has lately.
func (h *Hub) reportCopy(s *workerState, c lineage.Claim) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.cfg.Copied == nil || time.Since(s.copied) < copiedEvery {
		return
	}
	s.copied = time.Now()
	h.cfg.Copied(&orrerypb.WorkerCopy{
		Name:         s.record.GetName(),
		Admission:    s.record.GetAdmission(),
		Address:      c.Last.Address,
		OtherAddress: c.Next.Address,
	})
}
