package blackbox

import (
	"fmt"
	"slices"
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
	edited    map[*reference.Job]time.Duration // when each was last written, in real time
	requests  map[string]bool                  // that were accepted

	configured     time.Duration           // when the settings were last written, in real time
	formerSettings scenario.Cluster        // until then
	config         *orrerypb.ClusterConfig // as it was written; nil: it never was
}

// epoch is how much earlier the times of the reference begin than those of a history, so that no due time is 0.
const epoch = time.Nanosecond

func newNumberedScheduler(
	s *scenario.Scenario, h *promise.History, zone func(string) *time.Location,
) *numberedScheduler {
	c := reference.Cluster{Start: h.Start.Add(-epoch), End: endOf(h), Zone: s.Zone, LoadZone: zone, Settings: s.Cluster}
	for _, m := range h.Members {
		c.Members = append(c.Members, memberOf(m))
	}
	return &numberedScheduler{
		ref:       reference.New(c),
		jobs:      map[uint64]*reference.Job{},
		runs:      map[uint64]*reference.Run{},
		ids:       map[*reference.Run]uint64{},
		backfills: map[uint64]*reference.Backfill{},
		edited:    map[*reference.Job]time.Duration{},
		requests:  map[string]bool{},
	}
}

// endOf returns the latest time that the cluster has reached. Its clocks may have been ahead.
func endOf(h *promise.History) time.Duration {
	var ahead time.Duration
	for _, c := range h.Commits {
		for _, command := range c.Entry.GetCommands() {
			ahead = max(ahead, time.Unix(0, command.GetAtNs()).Sub(h.Start)-c.At)
		}
	}
	return h.End + ahead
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
		member.Token = &reference.Token{Scope: m.Remote.Scope, Tags: m.Remote.Tags, Forgets: m.Remote.ForgetAfter > 0}
	}
	if m.Slots > 0 {
		member.Has["slots"] = m.Slots
		member.HasSpare = m.HasSpare
	}
	return member
}

// define carries out a command that the cluster has accepted, if it writes a definition or pauses the schedule.
func (ns *numberedScheduler) define(entry *promise.Commit, c *orrerypb.Command, a *orrerypb.Answer) (err error) {
	switch body := c.GetBody().(type) {
	case *orrerypb.Command_PutJob:
		ns.jobs[a.GetUid()], err = ns.put(entry, body.PutJob.GetJob())
	case *orrerypb.Command_WriteJobs:
		ns.ref.Together(func() { err = ns.writeList(entry, body.WriteJobs) })
	case *orrerypb.Command_RenameJob:
		ns.ref.Rename(ns.jobs[a.GetUid()], body.RenameJob.GetTo())
	case *orrerypb.Command_SetEnabled:
		if job, enabled := ns.jobs[a.GetUid()], body.SetEnabled.GetEnabled(); a.GetChanged() || job.Disabled == enabled {
			ns.ref.Enable(job, enabled)
		}
	case *orrerypb.Command_Detach:
		ns.ref.Detach(ns.jobs[a.GetUid()], body.Detach.GetScope())
	case *orrerypb.Command_SetClusterConfig:
		config := body.SetClusterConfig.GetConfig()
		ns.formerSettings = ns.ref.Settings
		ns.configured = entry.At
		ns.config = config
		ns.ref.Configure(time.Duration(config.GetMisfireAfterNs()), news[config.GetNotifyWhen()])
	case *orrerypb.Command_PutSecret:
		ns.ref.PutSecret(body.PutSecret.GetName(), body.PutSecret.GetScope())
	case *orrerypb.Command_RemoveSecret:
		ns.ref.DeleteSecret(body.RemoveSecret.GetName())
	case *orrerypb.Command_WriteToken:
		ns.writeToken(body.WriteToken, a)
	case *orrerypb.Command_DeleteJob:
		ns.ref.Delete(ns.jobs[a.GetUid()])
	case *orrerypb.Command_SetPaused:
		ns.setPaused(body.SetPaused)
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
	return err
}

// setPaused pauses or resumes the schedule or writes.
func (ns *numberedScheduler) setPaused(w *orrerypb.SetPaused) {
	if w.GetWrites() {
		ns.ref.WritesPaused = w.GetPaused()
	} else {
		ns.ref.Pause(w.GetPaused())
	}
}

func (ns *numberedScheduler) put(entry *promise.Commit, w *orrerypb.Job) (*reference.Job, error) {
	job, err := ns.ref.Put(ns.jobOf(w))
	if err == nil {
		ns.edited[job] = entry.At
	}
	return job, err
}

func (ns *numberedScheduler) writeToken(w *orrerypb.WriteToken, a *orrerypb.Answer) {
	for _, id := range a.GetTokens() {
		if w.GetCreate() != nil {
			ns.ref.CreateToken(ns.tokenOf(id, w.GetCreate()))
		} else {
			ns.ref.RevokeToken(id)
		}
	}
}

// writeList writes and deletes the jobs of a list. Only the events have the numbers of the new ones.
func (ns *numberedScheduler) writeList(entry *promise.Commit, list *orrerypb.WriteJobs) error {
	for _, put := range list.GetPuts() {
		job, err := ns.put(entry, put.GetJob())
		if err != nil {
			return err
		}
		i := slices.IndexFunc(entry.Events, func(e *orrerypb.Event) bool {
			return e.GetKind() == "job_put" && e.GetJob() == job.Name && ns.jobs[e.GetUid()] == nil
		})
		if i >= 0 && job.Number == 1 {
			ns.jobs[entry.Events[i].GetUid()] = job
		}
	}
	for _, d := range list.GetDeletes() {
		if job := ns.ref.Job(d.GetName()); job != nil {
			ns.ref.Delete(job)
		}
	}
	return nil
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
