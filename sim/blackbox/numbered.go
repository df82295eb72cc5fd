package blackbox

import (
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// numberedScheduler is a reference scheduler, with the numbers that the cluster has given to its jobs, runs and
// backfills.
type numberedScheduler struct {
	ref       *reference.Scheduler
	jobs      map[uint64]*reference.Job
	runs      map[uint64]*reference.Run
	ids       map[*reference.Run]uint64
	backfills map[uint64]*reference.Backfill
	versions  map[*reference.Version]uint64
	requests  map[string]bool // that were accepted
	version   int             // of the state, whose rules a definition gets
}

// epoch is how much earlier the times of the reference begin than those of a history, so that no due time is 0.
const epoch = time.Nanosecond

// versionReservedUsers is the first version of the state whose new clusters reserve the users of scopes.
const versionReservedUsers = 7

// versionHolds is the first version of the state whose pauses hold runs.
const versionHolds = 7

func newNumberedScheduler(
	s *scenario.Scenario, h *promise.History, zone func(string) *time.Location,
) *numberedScheduler {
	c := reference.Cluster{Start: h.Start.Add(-epoch), End: h.End, Zone: s.Zone, LoadZone: zone, Settings: s.Cluster}
	for _, m := range h.Members {
		c.Members = append(c.Members, memberOf(m))
	}
	return &numberedScheduler{
		ref:       reference.New(c),
		jobs:      map[uint64]*reference.Job{},
		runs:      map[uint64]*reference.Run{},
		ids:       map[*reference.Run]uint64{},
		backfills: map[uint64]*reference.Backfill{},
		versions:  map[*reference.Version]uint64{},
		requests:  map[string]bool{},
	}
}

func memberOf(m promise.Member) *reference.Member {
	member := &reference.Member{
		Name:   m.Name,
		Server: m.Server,
		Tags:   m.Tags,
		Has:    map[string]int{},
		Users:  strings.Split(m.RunAs, ","),
	}
	for name, n := range m.Resources {
		member.Has[name] = int(n)
	}
	if m.Remote != nil {
		member.Token = &reference.Token{Scope: m.Remote.Scope, Tags: m.Remote.Tags}
	}
	if m.Slots > 0 {
		member.Has["slots"] = m.Slots
	}
	return member
}

// define carries out a command that the cluster has accepted, if it writes a definition or pauses the schedule.
func (ns *numberedScheduler) define(c *orrerypb.Command, a *orrerypb.Answer) (err error) {
	switch body := c.GetBody().(type) {
	case *orrerypb.Command_PutJob:
		w := body.PutJob.GetJob()
		former := reference.FormerRules{Rules: int(w.GetFormerRules()), Until: dateOf(w.GetFormerUntil())}
		ns.jobs[a.GetUid()], err = ns.ref.PutKeeping(ns.jobOf(w), former)
	case *orrerypb.Command_SetEnabled:
		job := ns.jobs[a.GetUid()]
		if a.GetChanged() {
			ns.ref.Enable(job, body.SetEnabled.GetEnabled())
		}
	case *orrerypb.Command_DeleteJob:
		ns.ref.Delete(ns.jobs[a.GetUid()])
	case *orrerypb.Command_RaiseVersion:
		ns.ref.Upgraded = ns.ref.Upgraded || (a.GetChanged() && body.RaiseVersion.GetVersion() < versionReservedUsers)
		ns.version = max(ns.version, int(body.RaiseVersion.GetVersion()))
		ns.ref.Former = ns.version < version
	case *orrerypb.Command_SetPaused:
		if !body.SetPaused.GetWrites() {
			ns.ref.Pause(body.SetPaused.GetPaused())
		}
	case *orrerypb.Command_WriteNamed:
		d := ns.definitionOf(body.WriteNamed.GetNamed())
		switch {
		case !a.GetChanged():
		case body.WriteNamed.GetDelete():
			ns.ref.Undefine(d.Kind, d.Name)
		case body.WriteNamed.GetResume():
			ns.ref.Resume(d.Name, d.Missed)
		default:
			err = ns.ref.Define(d)
		}
	}
	if job := ns.jobs[a.GetUid()]; job != nil && (c.GetPutJob() != nil || c.GetSetEnabled() != nil) {
		ns.versions[job.Version] = a.GetVersion()
	}
	return err
}

// accepted reports whether a command has had its effect now. A request that is repeated only gets its
// first answer again.
func (ns *numberedScheduler) accepted(c *orrerypb.Command, a *orrerypb.Answer) bool {
	id := c.GetRequestId()
	if a.GetCode() != "" || ns.requests[id] {
		return false
	}
	ns.requests[id] = id != ""
	return true
}

// time converts a stamp; 0 stays 0.
func (ns *numberedScheduler) time(stamp int64) time.Duration {
	if stamp == 0 {
		return 0
	}
	return time.Unix(0, stamp).Sub(ns.ref.Start)
}

// dateOf converts a date, which counts from 0001-01-01; 0 is "".
func dateOf(date int32) string {
	if date == 0 {
		return ""
	}
	return time.Time{}.AddDate(0, 0, int(date)-1).Format(time.DateOnly)
}

// name names a run for evidence.
func (ns *numberedScheduler) name(r *reference.Run) string {
	text := fmt.Sprintf("%s: the %s run", r.Def.Name, r.Cause)
	if id, ok := ns.ids[r]; ok {
		text += fmt.Sprintf(" %d", id)
	}
	if r.Through != 0 {
		return fmt.Sprintf("%s: the due times from %s to %s",
			r.Def.Name, promise.Moment(r.Due), promise.Moment(r.Through))
	} else if r.Due != 0 {
		text += ", due at " + promise.Moment(r.Due)
	}
	return text
}
