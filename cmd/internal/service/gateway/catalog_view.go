package gateway

import (
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// View describes a stored definition.
func (k Catalog) View(record *orrerypb.NamedRecord) api.NamedView {
	return k.view(&orrerypb.NamedView{Record: record})
}

// Preview describes a definition that is not stored yet, under the configuration that it will have.
func (k Catalog) Preview(named *orrerypb.Named, cfg job.ClusterConfig) api.NamedView {
	return Catalog{Settings: Settings{Config: cfg}, rights: k.rights}.View(&orrerypb.NamedRecord{Named: named})
}

// view describes a definition with its users.
func (k Catalog) view(v *orrerypb.NamedView) api.NamedView {
	record := v.GetRecord()
	named := k.Redact(v.GetRecord().GetNamed())
	now := time.Now()
	view := api.NamedView{
		Kind:       named.GetKind(),
		Name:       named.GetName(),
		Definition: api.FromNamed(named),
		Version:    record.GetVersion(),
		Written:    wire.Time(record.GetUpdatedNs()),
		By:         record.GetAuthor().GetWho(),
	}
	if view.Kind == api.KindScope {
		scope := wire.ToScope(named)
		view.Text, view.Warnings = api.DescribeScope(scope), scope.PipelineWarnings()
		if scope.RunsAsRoot() {
			view.Warnings = append(view.Warnings, "run_as: on a member that allows root, the scope's jobs could take over the "+
				"cluster: name another user, and give it what it needs with sudo")
		}
		return view
	}
	if view.Kind == api.KindPause {
		if plan, err := pause.Parse(wire.ToPause(named), k.Config); err == nil {
			// A former version may name a deleted calendar.
			view.Text = k.describePause(plan)
			view.Warnings, view.WarningParts = api.SplitWarnings("", pause.Doubts(plan.Pause, k.Config, now)...)
			if w, left := plan.Window(now); left {
				view.Window = new(k.window(plan, w))
			} else if plan.Schedule == "" {
				view.Ended = new(k.window(plan, w))
			}
		}
		return view
	}
	view.Text = "capacity " + string(view.Definition.Capacity) + ofScope(view.Definition)
	view.Warnings, view.WarningParts = api.SplitWarnings("", view.Definition.Doubts(k.Config, now)...)
	if view.Kind == api.KindCalendar {
		view.Text = schedule.NewCalendars(wire.ToCalendar(named)).Describe(view.Name, k.Today())
	}
	view.Users = usersOf(v)
	view.AllUsers = int(v.GetUses()) + len(v.GetPauses())
	view.UsingPauses = v.GetPauses()
	return view
}

// ofScope returns the end of a resource's description.
func ofScope(resource api.Named) string {
	if resource.Scope == "" {
		return ""
	}
	return ", for scope " + resource.Scope
}

// Redact hides the addresses and keys of a scope's receivers from all but its admins. References to secrets stay.
func (k Catalog) Redact(named *orrerypb.Named) *orrerypb.Named {
	if len(named.GetTeam().GetNotify()) == 0 || k.rights.May(access.RoleAdmin, named.GetName()) {
		return named
	}
	named = proto.CloneOf(named)
	for i, line := range named.Team.Notify {
		fields := strings.Fields(line)
		for n, field := range fields {
			if n > 0 && !strings.HasPrefix(field, "secret://") {
				fields[n] = option.Redacted
			}
		}
		named.Team.Notify[i] = strings.Join(fields, " ")
	}
	return named
}
