package agent

import (
	"context"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Some settings of the cluster have two sources: admins, and the servers' configurations. The later change wins. For
// that, the state remembers what each server's configuration had, and a server applies only what differs from its
// record. An election alone therefore changes nothing, unless the new leader has other receivers than the former one.

// configure reports this server's settings to the cluster in each term, and when its configuration changes.
func (m *clusterMember) configure(ctx context.Context) {
	const retryAfter = 250 * time.Millisecond
	var r *settingsReport
	for {
		var retry <-chan time.Time
		leader, term := m.raft.Leader()
		cfg := m.current.Load()
		leads := leader == m.name
		if r == nil || r.term != term || r.config != cfg || r.leads != leads {
			r = &settingsReport{server: m.name, config: cfg, term: term, leads: leads}
		}
		if leader != "" && !r.isApplied {
			changes, err := r.send(ctx, m.ask)
			if err != nil {
				m.log.Debug("the cluster is not configured yet", "error", err)
				retry = time.After(retryAfter)
			} else {
				m.host.Post(actors.GatewayName, message.AwaitSettings{})
			}
			if changes != "" {
				m.log.Info("this server's configuration has changed the cluster's settings", "changes", changes)
			}
		}
		select {
		case <-m.leaderChanged:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}

// settingsReport brings one configuration of a server into the state, during one term.
type settingsReport struct {
	server string
	config *config.Config
	term   uint64
	leads  bool

	isApplied bool // a write has succeeded, or none was needed
}

// send writes what the configuration changes, and returns a description of that. It fails with Conflict, instead of
// undoing the other change, if the settings are changed at the same moment.
func (r *settingsReport) send(
	ctx context.Context, ask func(context.Context, *orrerypb.Request) (*orrerypb.Response, error),
) (changes string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	status, err := ask(ctx, &orrerypb.Request{
		Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{Consistent: true, Configured: true}},
	})
	if err != nil {
		return "", err
	}
	own, err := configuredSettings(r.config)
	if err != nil {
		return "", err
	}
	current := wire.ToConfig(status.GetConfig())
	wanted, configured := r.merge(current, own, status.GetConfigured())
	set := &orrerypb.SetClusterConfig{Configured: configured}
	if wanted != current || set.Configured != nil {
		set.Config = wire.FromConfig(wanted)
		set.Replaces = wire.FromConfig(current)
		if _, err := ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_Config{Config: set}}); err != nil {
			return "", err
		}
	}
	r.isApplied = true
	return job.DescribeSettingChanges(current, wanted), nil
}

// configuredSettings returns the cluster's settings in a server's configuration. Those that it lacks are zero.
func configuredSettings(c *config.Config) (job.ClusterConfig, error) {
	hooks, err := c.Hooks()
	if err != nil {
		return job.ClusterConfig{}, err
	}
	own := job.ClusterConfig{Zone: c.Timezone, DkronPlacement: c.DkronPlacement, Notify: hooks.Wants()}
	if c.Compat != "" {
		err = own.Compat.UnmarshalText([]byte(c.Compat))
	}
	return own, err
}

// leaderRecord is the name of the record that has what the latest leader's receivers need.
const leaderRecord = ""

// merge returns the settings with the values that are new in the server's configuration, and the records to update.
func (r *settingsReport) merge(
	current, own job.ClusterConfig, records []*orrerypb.ConfiguredSettings,
) (wanted job.ClusterConfig, updates []*orrerypb.ConfiguredSettings) {
	// Only the leader sends notifications, so only its receivers decide which starts and ends are queued.
	receivers := job.ClusterConfig{Notify: job.ClusterNotify{Before: own.Notify.Before, After: own.Notify.After}}
	own.Notify = job.ClusterNotify{When: own.Notify.When}

	s := settingSources{current: current, own: own}
	var formerReceivers job.ClusterConfig
	for _, record := range records {
		values := wire.ToConfig(record.GetConfig())
		switch record.GetServer() {
		case leaderRecord:
			formerReceivers = values
		case r.server:
			s.former = &values
		default:
			s.others = append(s.others, values)
		}
	}

	// Without its key, a setting keeps its value. Only notify-when returns to its default.
	wanted = current
	if own.Zone != "" && isNew(s, func(c job.ClusterConfig) string { return c.Zone }) {
		wanted.Zone = own.Zone
	}
	if own.Compat != schedule.CompatDefault && isNew(s, func(c job.ClusterConfig) schedule.Compat { return c.Compat }) {
		wanted.Compat = own.Compat
	}
	if own.DkronPlacement && isNew(s, func(c job.ClusterConfig) bool { return c.DkronPlacement }) {
		wanted.DkronPlacement = true
	}
	if isNew(s, func(c job.ClusterConfig) job.News { return c.Notify.When }) {
		wanted.Notify.When = own.Notify.When
	}
	if s.former == nil || *s.former != own {
		updates = append(updates, &orrerypb.ConfiguredSettings{Server: r.server, Config: wire.FromConfig(own)})
	}

	if !r.leads || receivers == formerReceivers {
		return wanted, updates
	}
	if receivers.Notify.Before != formerReceivers.Notify.Before {
		wanted.Notify.Before = receivers.Notify.Before
	}
	if receivers.Notify.After != formerReceivers.Notify.After {
		wanted.Notify.After = receivers.Notify.After
	}
	return wanted, append(updates, &orrerypb.ConfiguredSettings{Server: leaderRecord, Config: wire.FromConfig(receivers)})
}

// settingSources has the values that decide whether a server's configuration changes a setting.
type settingSources struct {
	current job.ClusterConfig   // in force
	own     job.ClusterConfig   // in the server's configuration
	former  *job.ClusterConfig  // in its latest report; nil: this is its first
	others  []job.ClusterConfig // in the other servers' latest reports
}

// isNew reports whether the operator has changed a setting in the server's configuration. In a server's first report,
// a value is new if no other server has it, as when servers are replaced instead of edited. Such a value replaces the
// default or another server's value, but never one that an admin has chosen.
func isNew[T comparable](s settingSources, of func(job.ClusterConfig) T) bool {
	if s.former != nil {
		return of(s.own) != of(*s.former)
	}
	isConfigured := func(value T) bool {
		return slices.ContainsFunc(s.others, func(other job.ClusterConfig) bool { return of(other) == value })
	}
	var unset T
	if of(s.own) == unset || isConfigured(of(s.own)) {
		return false
	}
	return of(s.current) == of(job.ClusterConfig{}.WithDefaults()) || isConfigured(of(s.current))
}
