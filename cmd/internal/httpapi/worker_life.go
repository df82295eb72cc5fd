package httpapi

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// drainRemote records the drain of a remote worker in the state. Without a leader, or before all servers are upgraded,
// the worker keeps it instead. So both must undo it.
func drainRemote(c *call, m api.Member, yes bool) error {
	err := c.client().DrainWorker(m.Name, yes)
	if err == nil && yes && m.Remote.ForgetAfter != 0 {
		c.warn(fmt.Sprintf("%s is forgotten once it has been away for %v, and so is this drain",
			m.Name, api.FormatDays(time.Duration(m.Remote.ForgetAfter))))
	}
	code := orrery.CodeOf(err)
	noLeader := code == orrery.Unavailable || code == orrery.Unknown
	needsWorker := code == orrery.Conflict || (yes && noLeader) || (!yes && err == nil)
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
		return orrery.Invalidf("up_to: missing: expected how long the worker may be away, such as 14h")
	}
	name, upTo := c.r.PathValue("name"), time.Duration(sent.UpTo)
	return c.reply(fmt.Sprintf("%s may be away for up to %v", name, upTo), c.client().ExpectAbsence(name, upTo))
}

func expectPresence(c *call) error {
	name := c.r.PathValue("name")
	return c.reply(name+" is no longer expected to be away", c.client().ExpectAbsence(name, 0))
}
