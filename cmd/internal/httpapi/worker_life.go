package httpapi

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// drainRemote records the drain of a remote worker in the state. Without a leader, the worker keeps it instead. So both
// must undo it.
func drainRemote(c *call, m api.Member, yes bool) error {
	err := c.client().DrainWorker(m.Name, yes)
	if err == nil && yes && m.Remote.ForgetAfter != 0 {
		c.warn(fmt.Sprintf("the drain ends once %s has been away for %s, or stops with connect-ephemeral",
			m.Name, api.FormatDays(time.Duration(m.Remote.ForgetAfter))))
	}
	code := check.CodeOf(err)
	noLeader := code == check.Unavailable || code == check.Unknown
	needsWorker := (yes && noLeader) || (!yes && err == nil)
	if !needsWorker || m.Status != api.MemberAlive {
		return err
	}
	return peers{c.api.backend}.drainWorker(c.r.Context(), m.Name, c.r.Method)
}

func expectAbsence(c *call) error {
	var sent api.Absence
	if err := c.decodeBody(&sent); err != nil {
		return err
	}
	if sent.UpTo == 0 {
		return check.Invalidf("up_to: missing: expected how long the worker may be away, such as 14h")
	}
	upTo := time.Duration(sent.UpTo)
	return setAbsence(c, upTo, "may be away for up to "+api.FormatDays(upTo))
}

func expectPresence(c *call) error { return setAbsence(c, 0, "is no longer expected to be away") }

// setAbsence changes the worker in the path, and responds with its name and a predicate.
func setAbsence(c *call, upTo time.Duration, predicate string) error {
	name := c.r.PathValue("name")
	if m, err := c.api.member(name); err == nil && m.Remote == nil && m.Status != api.MemberLeft {
		return check.Errorf(check.Conflict,
			"%s is not a remote worker: while it is away, use orrery problem acknowledge member:%[1]s", name)
	}
	return c.reply(name+" "+predicate, c.client().ExpectAbsence(name, upTo))
}
