package agent

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// settingsState imitates the part of the state that a settingsReport uses.
type settingsState struct {
	config    job.ClusterConfig
	records   []*orrerypb.ConfiguredSettings
	writes    int
	afterRead func() // nil: nothing happens between a read and a write
}

func (s *settingsState) ask(_ context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	current := wire.FromConfig(s.config.WithDefaults())
	set := r.GetConfig()
	if set == nil {
		if s.afterRead != nil {
			s.afterRead()
		}
		return &orrerypb.Response{Config: current, Configured: s.records}, nil
	}
	if set.Replaces != nil && !proto.Equal(set.Replaces, current) {
		return nil, io.EOF
	}
	s.writes++
	s.config = wire.ToConfig(set.Config)
	for _, record := range set.Configured {
		s.records = slices.DeleteFunc(s.records, func(r *orrerypb.ConfiguredSettings) bool { return r.Server == record.Server })
		s.records = append(s.records, record)
	}
	return &orrerypb.Response{}, nil
}

func (s *settingsState) report(t *testing.T, server string, leads bool, c config.Config) {
	t.Helper()
	r := &settingsReport{server: server, config: &c, leads: leads}
	if _, err := r.send(t.Context(), s.ask); err != nil {
		t.Fatal(err)
	}
}

func TestTheLaterChangeOfASettingWins(t *testing.T) {
	// Each step is WHO=ZONE: an admin, or a server with that zone in its configuration. A star marks the leader.
	for name, c := range map[string]struct{ steps, want string }{
		"a new cluster":                  {"*a=A b=A", "A"},
		"only a follower has the key":    {"*a= b=A", "A"},
		"a failover":                     {"*a=A b=A admin=X *b=A a=A *a=A", "X"},
		"files that differ":              {"*a=A b=B admin=X *b=B *a=A", "X"},
		"a failover moves nothing":       {"*a=A b=B *b=B *a=A", "B"},
		"an admin returns to default":    {"*a=A admin=UTC *b=A *a=A", "UTC"},
		"an edited file":                 {"*a=A b=A admin=X b=B *a=A", "B"},
		"an edit that is taken back":     {"*a=A b=A a=B *b=B a=A", "A"},
		"an added key":                   {"*a= admin=X *a=A", "A"},
		"a removed key":                  {"*a=A *a=", "A"},
		"a new server after an admin":    {"*a=A admin=X *b=B", "X"},
		"servers that are replaced":      {"*a=A b=B", "B"},
		"an admin before the first edit": {"admin=X *a=A", "X"},
	} {
		s := &settingsState{}
		for step := range strings.FieldsSeq(c.steps) {
			who, zone, _ := strings.Cut(step, "=")
			server, leads := strings.CutPrefix(who, "*")
			if who == "admin" {
				s.config.Zone = zone
			} else {
				s.report(t, server, leads, config.Config{Timezone: zone})
			}
		}
		if s.config.Zone != c.want {
			t.Errorf("%s: the zone is %s, want %s", name, s.config.Zone, c.want)
		}
	}
}

func TestAnElectionKeepsEverySettingOfAnAdmin(t *testing.T) {
	file := config.Config{
		Timezone: "Europe/Berlin", Compat: "dkron", DkronPlacement: true, NotifyWhen: []string{"slow"},
		WebhookEndpoint: "http://127.0.0.1/after", PreWebhookEndpoint: "http://127.0.0.1/before",
	}
	s := &settingsState{}
	s.report(t, "a", true, file)
	s.report(t, "b", false, file)
	configured := job.ClusterConfig{
		Zone: "Europe/Berlin", Compat: schedule.CompatDkron, DkronPlacement: true,
		Notify: job.ClusterNotify{Before: true, After: job.NotifyEndsAll, When: job.NewsSlow},
	}
	if s.config != configured.WithDefaults() {
		t.Errorf("a new cluster has %+v", s.config)
	}
	s.config = job.ClusterConfig{}
	s.report(t, "b", true, file)
	if s.config != (job.ClusterConfig{}) || s.writes != 2 {
		t.Errorf("after an election and %d writes, the cluster has %+v", s.writes, s.config)
	}
}

func TestOnlyTheLeadersReceiversDecideWhatIsQueued(t *testing.T) {
	hooked := config.Config{WebhookEndpoint: "http://127.0.0.1/after"}
	s := &settingsState{}
	wantAfter := func(when string, want job.NotifyEnds) {
		t.Helper()
		if got := s.config.Notify.After; got != want {
			t.Errorf("%s: notify_after is %v, want %v", when, got, want)
		}
	}
	s.report(t, "a", true, hooked)
	s.report(t, "b", false, config.Config{})
	wantAfter("a follower has no webhook", job.NotifyEndsAll)
	s.report(t, "b", true, config.Config{})
	wantAfter("the leader has none", job.NotifyEndsNone)
	s.report(t, "a", true, hooked)
	wantAfter("the leader has one again", job.NotifyEndsAll)
}

func TestAReportUndoesNoSimultaneousChange(t *testing.T) {
	s := &settingsState{}
	s.afterRead = func() { s.config.RequestsKept = 7 }
	r := &settingsReport{server: "a", config: &config.Config{Timezone: "Asia/Tokyo"}, leads: true}
	_, first := r.send(t.Context(), s.ask)
	_, second := r.send(t.Context(), s.ask)
	if first == nil || second != nil || s.config.Zone != "Asia/Tokyo" || s.config.RequestsKept != 7 {
		t.Errorf("%v, then %v, and the cluster has %+v", first, second, s.config)
	}
}
