package job

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// ClusterConfig holds the settings that all members must share. They are part of the replicated
// state. Zero fields mean their defaults.
type ClusterConfig struct {
	Zone           string        // for jobs without a time zone; "" is UTC
	LostAfter      time.Duration // silence after which a member's attempts are lost; 0 is 30 s
	HeartbeatEvery time.Duration // 0 is 1 s
	MisfireAfter   time.Duration // younger due times simply fire late; 0 is 10 s

	// The cluster's time is stepped when it differs more from most members' clocks; 0 is 2 s.
	MaxClockSkew time.Duration

	HistoryMaxBytes int64           // over all jobs; 0 is 256 MB
	HistoryMaxAge   time.Duration   // 0 is 30 days
	RequestsKept    int             // stored answers for retried writes; 0 is 50 000
	RequestsMaxAge  time.Duration   // 0 is 1 h
	DkronPlacement  bool            // a job whose tags give no count runs on every matching member, as with CompatDkron
	Compat          schedule.Compat // for jobs that set none; CompatDefault is CompatNone
	Notify          ClusterNotify   // what the members' own webhooks receive

	// Calendars are not a setting. They are here because parsing a schedule needs them. Each change makes a new set.
	Calendars *schedule.Calendars
}

// LeaseMargin is the time that a cut-off member keeps in reserve on top of its kill grace, so
// its process is gone before the leader may start another. It covers two heartbeats of drift
// and delay at the default rates.
const LeaseMargin = 2 * time.Second

// defaultRequestsKept covers 12 s at 4 000 writes a second, more than twice as long as a member
// waits for an answer before its client must retry. It takes 16 MB.
const defaultRequestsKept = 50_000

// WithDefaults returns c with zero fields set to their defaults.
func (c ClusterConfig) WithDefaults() ClusterConfig {
	setDefault(&c.Zone, "UTC")
	setDefault(&c.LostAfter, 30*time.Second)
	setDefault(&c.HeartbeatEvery, time.Second)
	setDefault(&c.MisfireAfter, 10*time.Second)
	setDefault(&c.MaxClockSkew, 2*time.Second)
	setDefault(&c.HistoryMaxBytes, 256<<20)
	setDefault(&c.HistoryMaxAge, 30*24*time.Hour)
	setDefault(&c.RequestsKept, defaultRequestsKept)
	setDefault(&c.RequestsMaxAge, time.Hour)
	return c
}

// DescribeSettingChanges lists the settings that differ, as in "lost_after from 30s to 1m0s". The audit log stores the
// text, so another wording needs a feature of the state.
func DescribeSettingChanges(before, after ClusterConfig) string {
	var changes []string
	former := before.namedSettings()
	for i, s := range after.namedSettings() {
		if s.value != former[i].value {
			changes = append(changes, fmt.Sprintf("%s from %v to %v", s.name, former[i].value, s.value))
		}
	}
	return strings.Join(changes, ", ")
}

type namedSetting struct {
	name  string // as in `orrery setting`
	value any    // comparable
}

func (c ClusterConfig) namedSettings() []namedSetting {
	return []namedSetting{
		{"timezone", c.Zone},
		{"history_max_age", c.HistoryMaxAge},
		{"history_max_bytes", c.HistoryMaxBytes},
		{"misfire_after", c.MisfireAfter},
		{"lost_after", c.LostAfter},
		{"heartbeat_every", c.HeartbeatEvery},
		{"max_clock_skew", c.MaxClockSkew},
		{"requests_max_age", c.RequestsMaxAge},
		{"requests_kept", c.RequestsKept},
		{"compat", cmp.Or(c.Compat, schedule.CompatNone)},
		{"dkron_placement", c.DkronPlacement},
		{"notify_before", c.Notify.Before},
		{"notify_after", c.Notify.After},
		{"notify_when", cmp.Or(strings.Join(c.Notify.When.Names(), "+"), "default")},
	}
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}
