package output

import (
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// An [api.Execution] comes with the output that the state has, which is only the end of a long one. This file replaces
// that with a longer end.

// maxOutput is the maximum output per execution in Dkron, in bytes.
const maxOutput = 256_000

// maxFilled limits the number of files that are read for one list.
const maxFilled = 100

// Fill gives x, which describes the part p, up to the last limit bytes of its output. If neither its member nor the
// archive provides them, x keeps what the state has.
func (r *Reader) Fill(c *gateway.Client, p Part, x *api.Execution, limit int) {
	if x.OutputTruncated {
		a := Attempt{ID: latestAttempt(x)}
		if !p.Execution.GetElsewhere() && p.Slot < len(p.Execution.GetSlots()) {
			a = attemptIn(p.Execution, a.ID)
		}
		if text, err := r.tail(c, p, x, a, limit); err == nil {
			replaceOutput(x, string(text), limit)
		}
	}
	truncateOutput(x, limit)
}

// FillList is [Reader.Fill] for a list. To stay fast, it reads only this member's spool, and a limited number of files.
func (r *Reader) FillList(c *gateway.Client, all []api.Execution, limit int) {
	filled := 0
	for i := range all {
		x := &all[i]
		if x.OutputTruncated && x.NodeName == r.self && filled < maxFilled {
			filled++
			n := min(limit, maxOutput)
			text, err := r.member.Spool().Tail(latestAttempt(x), spool.Any, n)
			if err == nil && endsAsStored(x, string(text), n) && r.ownsFile(c, x) {
				replaceOutput(x, string(text), n)
			}
		}
		truncateOutput(x, limit)
	}
}

// tail returns the last n bytes of an output from its member, or else from the archive.
func (r *Reader) tail(c *gateway.Client, p Part, x *api.Execution, a Attempt, n int) ([]byte, error) {
	p, err := p.checkID(c)
	if err != nil {
		return nil, err
	}
	if copied := r.wholeCopy(c, p, a, n); copied != nil {
		defer copied.Close()
		return copied.Tail(a.ID, spool.Any, n)
	}
	if !p.lostID && !r.spoolHasOther(c.Context(), p, a) {
		if text, err := r.spooledTail(c, x, a, n); err == nil {
			return text, nil
		}
	}
	return r.archivedTail(c, p, a, n)
}

// spooledTail returns the last n bytes of an output from the member that ran x. The attempt may lack its record.
func (r *Reader) spooledTail(c *gateway.Client, x *api.Execution, a Attempt, n int) ([]byte, error) {
	switch {
	case a.Record.GetAdmission() != 0:
		if err := r.checkWorker(a); err != nil {
			return nil, err
		}
		return r.peers.TailOnWorker(c.Context(), a, n)
	case x.NodeName == r.self && IsOfOther(r.member.Spool(), a.ID, a.CreatedNs):
		return nil, ErrRemoved
	case x.NodeName == r.self:
		return r.member.Spool().Tail(a.ID, spool.Any, n)
	}
	return r.peers.TailOnMember(c, x, n)
}

// archivedTail returns the last n bytes of an output, if the archive has all of it.
func (r *Reader) archivedTail(c *gateway.Client, p Part, a Attempt, n int) ([]byte, error) {
	copied, err := r.archived(c, p, a, ErrRemoved)
	if err != nil {
		return nil, err
	}
	defer copied.Close()
	if copied.Missing() != "" {
		return nil, ErrRemoved
	}
	return copied.Tail(a.ID, spool.Any, n)
}

// replaceOutput replaces the stored end of an output with text, the last n bytes or fewer of its file. If text does not
// end as the stored output does, the disk was full, and x stays marked as truncated.
func replaceOutput(x *api.Execution, text string, n int) {
	x.OutputTruncated = len(text) == n || !endsAsStored(x, text, n)
	if len(text) >= min(n, len(x.Output)) {
		x.Output = text
	}
}

// endsAsStored reports whether text, the last n bytes or fewer of a file, ends as the stored output of x does.
func endsAsStored(x *api.Execution, text string, n int) bool {
	end := x.Output
	if !x.Success {
		end = string(spool.Written([]byte(end)))
	}
	return strings.HasSuffix(text, end[max(0, len(end)-n):])
}

// truncateOutput truncates an output to its last limit bytes, but keeps the reason that a failed one starts with.
// It is the last step of an output on its way to a client, so it also sets OutputHasReason.
func truncateOutput(x *api.Execution, limit int) {
	why := x.Output[:len(x.Output)-len(spool.Written([]byte(x.Output)))]
	if x.Success || len(why) > limit {
		why = ""
	}
	x.OutputHasReason = why != ""
	if len(x.Output) > limit {
		x.Output = why + x.Output[len(x.Output)-limit+len(why):]
		x.OutputTruncated = true
	}
}

func latestAttempt(x *api.Execution) execution.AttemptID {
	_, slot, _ := api.ParseExecutionID(x.ID) // we formatted the id
	return execution.AttemptID{Execution: execution.ID(x.Group), Slot: slot, N: x.Attempt}
}
