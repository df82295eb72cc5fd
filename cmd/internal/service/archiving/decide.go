package archiving

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// request is the wish to set the archive, with the facts that decide it.
type request struct {
	at       archive.Location
	takeOver bool

	cluster string                 // the origin of its id
	state   *orrerypb.ArchiveState // nil: it never had an archive
	found   archive.Survey
}

// decision says how the cluster continues in a storage.
type decision struct {
	identity archive.Identity
	moved    bool   // the storage lacks the cluster's latest file
	foreign  bool   // it has the history of an unrelated cluster
	ousted   string // the cluster that wrote there until now; "": none is known
}

// decide fails with Conflict if the storage is not the cluster's to take.
func (r *request) decide() (decision, error) {
	own, current := archive.IdentityOf(r.state.GetIdentity()), r.found.Marks.Current()
	switch {
	case len(current) == 0:
		return r.decideUnmarked(own)
	case own.Writer == r.cluster && slices.Contains(current, own):
		return decision{identity: own, moved: !r.found.HasLatest && !r.isCurrent()}, nil
	case len(current) == 1 && current[0].Writer == r.cluster: // from an earlier setting or try
		return decision{identity: current[0], moved: !r.found.HasLatest}, nil
	}
	return r.decideSuccession(own, current)
}

// decideSuccession is for a storage to which another cluster writes, or wrote.
func (r *request) decideSuccession(own archive.Identity, current archive.Marks) (decision, error) {
	other := current[max(0, slices.IndexFunc(current, func(i archive.Identity) bool { return i.ID == own.ID }))]
	related := own.ID == other.ID || (own.ID == "" && r.found.HasLatest)
	rebuilt := related && own.Writer != r.cluster && r.state.GetLocation() == nil
	d := decision{
		identity: archive.Identity{ID: other.ID, Writer: r.cluster, Term: max(r.found.LastTerm, own.Term) + 1},
		moved:    !related || !r.found.HasLatest,
		foreign:  !related,
		ousted:   other.Writer,
	}
	switch {
	case rebuilt, r.takeOver:
	case related && other.Term > own.Term:
		return d, archive.TakenOver(check.Conflict, r.at.URL, other.Writer)
	default:
		return d, r.refuseForeign()
	}
	return d, nil
}

// decideUnmarked is for a storage without an identity: a new one, one of 1.1.0, or a bare mount point.
func (r *request) decideUnmarked(own archive.Identity) (decision, error) {
	sameURL := r.at.URL == r.state.GetLastUrl()
	ours := r.found.HasLatest || (sameURL && r.found.Idle)
	lost := !ours && (r.isCurrent() || (sameURL && strings.HasPrefix(r.at.URL, "file:")))
	d := decision{identity: own, moved: !ours, foreign: !ours && r.found.HasHistory}
	switch {
	case lost && !r.takeOver:
		return d, archive.Unmarked(check.Conflict, r.at.URL, r.found, archive.TraceOf(r.state))
	case d.foreign && !r.takeOver:
		return d, r.refuseForeign()
	}
	lastTerm := r.found.LastTerm
	if lost || d.foreign { // a lost storage may return, and must not pass for this one
		lastTerm = max(lastTerm, own.Term, 1)
	}
	if own.Writer != r.cluster || own.Term <= lastTerm {
		d.identity = archive.Identity{ID: cmp.Or(own.ID, r.cluster), Writer: r.cluster, Term: max(lastTerm, own.Term) + 1}
	}
	return d, nil
}

// isCurrent reports whether the address is the one that is set.
func (r *request) isCurrent() bool {
	set := r.state.GetLocation()
	return r.at.URL == set.GetUrl() && r.at.Endpoint == set.GetEndpoint()
}

func (r *request) refuseForeign() error {
	return check.Errorf(check.Conflict, "%s is the archive of another cluster: choose another address; "+
		"to rebuild that cluster, first run orrery snapshot restore %s; "+
		"or add --take-over to read its history as this cluster's", r.at.URL, asArguments(r.at))
}

// asArguments returns a location as the command line takes it.
func asArguments(at archive.Location) string {
	text := at.URL
	for _, flag := range [][2]string{{"endpoint", at.Endpoint}, {"region", at.Region}, {"addressing", at.Addressing}} {
		if flag[1] != "" {
			text += fmt.Sprintf(" --%s %s", flag[0], flag[1])
		}
	}
	return text
}

// warnings words what an admin may not expect of a decision.
func (r *request) warnings(d decision) (all []string) {
	if d.ousted != "" {
		all = append(all, fmt.Sprintf("if cluster %s is still running, it can no longer use this archive until it "+
			"takes it back with --take-over: give a copy of a running cluster its own archive address", d.ousted))
	}
	if d.foreign && r.found.HasHistory {
		all = append(all, "the archive already contains executions, which now count as this cluster's history: "+
			"their ids may collide with those of executions that this cluster has already run")
	}
	former := r.state.GetLastUrl()
	if endpoint := r.state.GetLocation().GetEndpoint(); endpoint != "" && endpoint != r.at.Endpoint {
		former += " at " + endpoint
	}
	switch {
	case !d.moved || r.state.GetSealedNs() == 0:
	case former == r.at.URL:
		all = append(all, "the archive lacks the latest file that this cluster wrote: "+
			"if the former objects still exist, copy them here to keep that history")
	default:
		all = append(all, fmt.Sprintf("the files in %s are no longer read: copy them here to keep that history", former))
	}
	return all
}
