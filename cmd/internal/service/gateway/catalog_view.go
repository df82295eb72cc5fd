package gateway

import (
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// View describes a stored definition.
func (k Catalog) View(record *orrerypb.NamedRecord) api.NamedView {
	return k.view(&orrerypb.NamedView{Record: record})
}

// Preview describes a definition that is not stored yet, under the configuration that it will have.
func (k Catalog) Preview(named *orrerypb.Named, cfg orrery.ClusterConfig) api.NamedView {
	return Catalog{Settings: Settings{Config: cfg}, rights: k.rights}.View(&orrerypb.NamedRecord{Named: named})
}

// view describes a definition with its users.
func (k Catalog) view(v *orrerypb.NamedView) api.NamedView {
	record, named, now := v.GetRecord(), k.Redact(v.GetRecord().GetNamed()), time.Now()
	view := api.NamedView{
		Kind: named.GetKind(), Name: named.GetName(), Definition: api.FromNamed(named),
		Version: record.GetVersion(), Written: wire.Time(record.GetUpdatedNs()), By: record.GetAuthor().GetWho(),
	}
	if view.Kind == api.KindScope {
		view.Text = api.DescribeScope(wire.ToScope(named))
		return view
	}
	if view.Kind == api.KindPause {
		if plan, err := orrery.ParsePause(wire.ToPause(named), k.Config); err == nil { // a former version may name a deleted calendar
			view.Text, view.Warnings = plan.DescribeCovered()+", "+plan.Describe(), plan.Warnings(k.Config, now)
			for _, w := range k.Windows(orrery.Pauses{plan}, now, time.Time{}, 1) {
				view.Window = &w
			}
		}
		return view
	}
	view.Text, view.Warnings = "capacity "+string(view.Definition.Capacity), view.Definition.Warnings(k.Config, now)
	if view.Kind == api.KindCalendar {
		view.Text = orrery.NewCalendars(wire.ToCalendar(named)).Describe(view.Name, k.Today())
	}
	view.Users, view.AllUsers = usersOf(v), int(v.GetUses())+len(v.GetPauses())
	return view
}

// Redact hides the addresses and keys of a scope's receivers from all but its admins. References to secrets stay.
func (k Catalog) Redact(named *orrerypb.Named) *orrerypb.Named {
	if len(named.GetTeam().GetNotify()) == 0 || k.rights.May(orrery.RoleAdmin, named.GetName()) {
		return named
	}
	named = proto.CloneOf(named)
	for i, line := range named.Team.Notify {
		fields := strings.Fields(line)
		for n, field := range fields {
			if n > 0 && !strings.HasPrefix(field, "secret://") {
				fields[n] = orrery.Redacted
			}
		}
		named.Team.Notify[i] = strings.Join(fields, " ")
	}
	return named
}

// Windows returns the windows of pauses that overlap [from, to), at most limit for each pause. A zero to is no end. Pauses
// that name jobs come last.
func (k Catalog) Windows(pauses orrery.Pauses, from, to time.Time, limit int) (all []api.Window) {
	namesJobs := func(x, y *orrery.PausePlan) int { return min(len(x.Jobs), 1) - min(len(y.Jobs), 1) }
	for _, p := range slices.SortedStableFunc(slices.Values(pauses), namesJobs) {
		whom := p.DescribeCovered()
		if len(p.Jobs) > 0 && !k.rights.May(orrery.RoleRead, p.Scope) {
			whom = "jobs of several scopes"
		}
		w, ok := p.Window(from)
		for n := 0; n < limit && ok && (to.IsZero() || w.From.Before(to)); n++ {
			all = append(all, api.Window{
				Pause: p.Name, From: w.From.UTC(), Until: w.Until.UTC(), Active: w.Contains(time.Now()),
				Whom: whom, By: k.records[namedKey{api.KindPause, p.Name}].GetAuthor().GetWho(),
			})
			if w.Until.IsZero() {
				break
			}
			w, ok = p.Window(w.Until)
		}
	}
	return all
}
