package status

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The leader records a sighting in the state for each problem that only it can find. From these the next leader knows
// when each problem began, which triggers and links are broken, and which members are away although gossip has
// forgotten them. The leader writes only when a problem begins or ends, or a member returns.

const (
	// rediscovery is how long a new leader relies on the sightings of problems that it has not found itself. The
	// slowest to show is a stalled Kafka consumer, after a minute.
	rediscovery = 2 * time.Minute

	// maxSightingText is the maximum length of the text of a sighting, in bytes.
	maxSightingText = 500

	// usualListing is the default of serf-reconnect-timeout. A shorter time says that members come and go.
	usualListing = 24 * time.Hour
)

// FailedLister is a [Member] of the gossip.
type FailedLister interface {
	// ListsFailedFor returns for how long gossip lists a member that has failed.
	ListsFailedFor() time.Duration
}

// memory is what the state knows of problems. The zero value knows nothing.
type memory struct {
	known    map[string]*orrerypb.KnownProblem // by id
	restored time.Time                         // of the latest restore; zero: none
}

// recall reads the memory.
func recall(c *gateway.Client) (memory, error) {
	settings, err := c.Settings()
	if err != nil {
		return memory{}, err
	}
	known, err := c.KnownProblems()
	return memory{known, wire.Time(settings.Restored.GetAtNs())}, err
}

// sighting returns that of a problem, or nil. One that a snapshot has brought is about another time or cluster.
func (m memory) sighting(id string) *orrerypb.Sighting {
	seen := m.known[id].GetSighting()
	if wire.Time(seen.GetRecordedNs()).Before(m.restored) {
		return nil
	}
	return seen
}

// endsElsewhere reports whether a sighting stands for no finding or concern, so that their absence does not end it.
func (m memory) endsElsewhere(id string) bool {
	hasOwnEnd := strings.HasPrefix(id, deletionPrefix) || strings.HasPrefix(id, gateway.RefusalPrefix)
	return hasOwnEnd && m.sighting(id) != nil
}

// startOf returns when a problem began, or the zero time if that is not recorded.
func (m memory) startOf(id string) time.Time { return wire.Time(m.sighting(id).GetSinceNs()) }

// sightings returns all that [memory.sighting] knows, by id.
func (m memory) sightings() (all []*orrerypb.Sighting) {
	for _, id := range slices.Sorted(maps.Keys(m.known)) {
		if seen := m.sighting(id); seen != nil {
			all = append(all, seen)
		}
	}
	return all
}

// acknowledgement returns the one that covers a problem of a scope at a time, or nil.
func (m memory) acknowledgement(id, scope string, now time.Time) *orrerypb.Acknowledgement {
	a := m.known[id].GetAcknowledgement()
	if a.GetScope() != scope || now.UnixNano() >= a.GetUntilNs() {
		return nil
	}
	return a
}

// knowsLittle reports whether this member may not have found the problems that only a leader finds: it does not lead,
// or has only just begun to.
func (r *Reporter) knowsLittle() bool {
	standing := r.member.Standing()
	return standing.Leader != r.self || time.Since(standing.Since) < rediscovery
}

// forgottenMembers returns, as failed members, those that are recorded as away, are no longer listed, and that nobody
// has deleted. Gossip forgets a failed member after a day, or once all that knew the member have restarted.
func (r *Reporter) forgottenMembers(c *gateway.Client, m memory) (all []api.Member, err error) {
	isListed := c.Listed()
	for _, seen := range m.sightings() {
		t, name := topicOf(api.Finding{ID: seen.Id})
		if t != silentMember || seen.BackNs != 0 || isListed(name) || r.mayForget(seen) {
			continue
		}
		deleted, err := wasDeleted(c, name, seen.SinceNs)
		if err != nil {
			return nil, err
		}
		if !deleted {
			member := api.Member{Name: name, ID: name, Server: seen.Server, Tags: seen.Tags, Executors: seen.Executors}
			member.SetStatus(placement.MemberFailed)
			all = append(all, member)
		}
	}
	return all, nil
}

// mayForget reports whether the operator has asked to forget failed members early, and an absence has lasted that long.
func (r *Reporter) mayForget(absence *orrerypb.Sighting) bool {
	lister, ok := r.member.(FailedLister)
	if !ok || lister.ListsFailedFor() >= usualListing {
		return false
	}
	return time.Since(wire.Time(absence.SinceNs)) >= lister.ListsFailedFor()
}

// wasDeleted reports whether a member is among the latest that were deleted since a time. Any member can serve a
// deletion, so only the audit log has them all. The leader's next check ends the absence for good.
func wasDeleted(c *gateway.Client, name string, sinceNs int64) (bool, error) {
	request := &orrerypb.ListAuditRequest{
		Actions: []string{store.ActionRemoveMember}, FromNs: sinceNs, Limit: gateway.PageSize,
	}
	rows, err := c.AsMember().FirstAuditRows(request)
	return slices.ContainsFunc(rows, func(row *orrerypb.AuditRecord) bool { return row.About == name }), err
}

// addRecordedLinks repeats the broken links that the former leader has found, until this member has tried the links.
func (r *Reporter) addRecordedLinks(s *api.Status, m memory) {
	if r.brokenLinks.Load() != nil {
		return
	}
	for _, seen := range m.sightings() {
		if t, name := topicOf(api.Finding{ID: seen.Id}); t == brokenLink {
			t.report(s, subject{name: name}, "%s", seen.Text)
		}
	}
}

// recordProblems makes the sightings in the state equal to the findings and the survey of a check.
func (r *Reporter) recordProblems(c *gateway.Client, v survey, findings []api.Finding) (err error) {
	present := slices.Concat(v.sightingsOf(findings), v.sightingsOfJobs())
	var changed []*orrerypb.Sighting
	isPresent := map[string]bool{}
	for _, seen := range present[:min(len(present), attention.MaxSightings)] {
		former := v.memory.sighting(seen.Id)
		isAwayAgain := former.GetBackNs() != 0 && seen.BackNs == 0
		if !isPresent[seen.Id] && (former == nil || former.BackNs != seen.BackNs || former.Job != seen.Job) {
			changed = append(changed, seen)
		}
		isPresent[seen.Id] = true
		if isAwayAgain {
			err = errors.Join(err, endEarlierAcknowledgement(c, v.memory.known[seen.Id], v.now))
		}
	}
	var ended []string
	for _, id := range slices.Sorted(maps.Keys(v.memory.known)) {
		t, _ := topicOf(api.Finding{ID: id})
		mayShowLater := t == unsentSnapshot && r.knowsLittle()
		if v.memory.known[id].Sighting != nil && !isPresent[id] && !mayShowLater && !v.memory.endsElsewhere(id) {
			ended = append(ended, id)
		}
	}
	if len(changed)+len(ended) == 0 {
		return err
	}
	return errors.Join(err, c.RecordSightings(changed, ended))
}

// endEarlierAcknowledgement ends the acknowledgement of a member that was back and is away again, since that is news.
// One that has a duration stays, and so does one that was made since the previous check.
func endEarlierAcknowledgement(c *gateway.Client, p *orrerypb.KnownProblem, now time.Time) error {
	a := p.GetAcknowledgement()
	if a.GetUntilNs() == 0 || a.Lasting || now.Sub(wire.Time(a.AtNs)) < monitorEvery {
		return nil
	}
	return c.ForgetProblem(p)
}

// sightingsOf returns the sightings of settled findings.
func (s *survey) sightingsOf(findings []api.Finding) (all []*orrerypb.Sighting) {
	for _, f := range findings {
		seen := &orrerypb.Sighting{Id: f.ID, SinceNs: wire.Nanos(cmp.Or(s.memory.startOf(f.ID), f.Since))}
		t, name := topicOf(f)
		c := s.causes[f.ID]
		switch {
		case t == brokenLink:
			seen.Text = text.Shorten(f.Text, maxSightingText)
		case t != outage && c != nil && !c.away:
			seen.BackNs = cmp.Or(s.memory.sighting(f.ID).GetBackNs(), wire.Nanos(s.now))
		case t == silentMember:
			if i := slices.IndexFunc(s.members, func(m api.Member) bool { return m.Name == name }); i >= 0 {
				seen.Server = s.members[i].Server
				seen.Tags = s.members[i].Tags
				seen.Executors = s.members[i].Executors
			}
		}
		all = append(all, seen)
	}
	return all
}

// sightingsOfJobs returns the sightings of the concerns whose start the state does not know otherwise.
func (s *survey) sightingsOfJobs() (all []*orrerypb.Sighting) {
	for _, k := range s.concerns {
		if !k.sighted {
			continue
		}
		seen := &orrerypb.Sighting{Id: keyOf(k.Concern), SinceNs: k.SinceNs}
		if k.Kind == attention.Trigger && !k.unwatched { // a new leader sees at once that no member suits
			seen.Job = k.Job
			seen.Text = text.Shorten(k.why, maxSightingText)
		}
		all = append(all, seen)
	}
	return all
}
