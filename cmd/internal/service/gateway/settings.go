package gateway

import (
	"fmt"
	"hash/fnv"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/restore"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Settings are the switches of the whole cluster.
type Settings struct {
	Index  uint64 // of the log entry that they reflect
	Config job.ClusterConfig

	// There are two pauses: Dkron's stops writes to jobs while scheduling continues, Orrery's stops the schedule.
	SchedulePaused, WritesPaused bool

	Scoped   bool   // some scope is defined
	Revision uint64 // changes with each write of a named definition; 0: there are none

	Archive *orrerypb.ArchiveState // its location is nil unless there is an archive

	Restored *orrerypb.Restored // of the latest restore; nil: there was none

	version uint32 // of the state
	stored  *orrerypb.ClusterConfig
	readAt  time.Time

	restoredAt    time.Time // zero: never, or by an earlier release
	lastExecution uint64    // the highest id, while there is an archive
}

func settingsOf(r *orrerypb.Response, err error) (Settings, error) {
	s := Settings{
		Index:          r.GetIndex(),
		Config:         wire.ToConfig(r.GetConfig()),
		SchedulePaused: r.GetPaused(),
		Scoped:         r.GetScoped(),
		Revision:       r.GetRevision(),
		Archive:        r.GetArchive(),
		Restored:       r.GetRestored(),
		version:        r.GetVersion(),
		stored:         r.GetConfig(),
		readAt:         time.Now(),
		restoredAt:     wire.Time(r.GetRestoredNs()),
		lastExecution:  r.GetLastExecution(),
	}
	s.WritesPaused = r.GetWritesPaused()
	return s, err
}

// CheckWrites returns [ErrWritesPaused] while writes of jobs are paused.
func (s Settings) CheckWrites() error {
	if s.WritesPaused {
		return ErrWritesPaused
	}
	return nil
}

// CheckNoDrill returns [restore.ErrDrill] during a drill. It guards what reaches out without a command to the state.
func (s Settings) CheckNoDrill() error {
	if s.Restored.GetDrill() {
		return restore.ErrDrill
	}
	return nil
}

func statusRequest() *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}}}
}

// Settings returns the current settings.
func (c *Client) Settings() (Settings, error) { return settingsOf(c.read(statusRequest())) }

// ConfiguredSettings is Settings for a client that computes with them, for example a time in the cluster's zone. In a new
// cluster it asks the leader, which answers once it has written the settings of its configuration.
func (c *Client) ConfiguredSettings() (Settings, error) {
	const newUntil = 32 // entries of the log; the settings are among the first ten
	local, err := c.Settings()
	if err != nil || local.Index >= newUntil {
		return local, err
	}
	latest, err := c.LatestSettings()
	if err != nil && local.Index > 0 { // it has had a leader, and has lost it
		return local, nil
	}
	return latest, err
}

// LatestSettings returns the leader's settings. Later reads of the request are at least as new.
func (c *Client) LatestSettings() (Settings, error) {
	return settingsOf(c.readFromLeader(statusRequest()))
}

// recentSettings returns settings for a write, which the leader validates again. They may be up to a second old, but
// reflect what the client has seen and all changes to them that were made through this member.
func (c *Client) recentSettings() (Settings, error) {
	g := c.gateway
	if s := g.lastSettings.Load(); s != nil && time.Since(s.readAt) < time.Second &&
		!c.isLinearizable() && s.Index >= max(c.MinIndex(), g.settingsIndex.Load()) {
		return *s, nil
	}
	s, err := c.Settings()
	if err == nil {
		g.lastSettings.Store(&s)
	}
	return s, err
}

// ConfigVersion identifies the values of Config, for [Client.SetConfigIf]. It is 0 while the state cannot check that.
func (s Settings) ConfigVersion() uint64 {
	hash := fnv.New64a()
	fmt.Fprint(hash, api.FromConfig(s.Config))
	return hash.Sum64()>>2 + 1 // within the range of other versions
}

// SetConfigIf replaces the configuration that all members share, if it still has a [Settings.ConfigVersion]. Otherwise
// the error is Conflict.
func (c *Client) SetConfigIf(cfg job.ClusterConfig, version uint64) error {
	s, err := c.LatestSettings()
	if err != nil {
		return err
	}
	if s.ConfigVersion() != version {
		c = c.Unless(check.Errorf(check.Conflict, "the settings have changed meanwhile: read them again"))
	}
	_, err = c.write(change{
		action: store.ActionSetConfig,
		body: &orrerypb.Request{
			Body: &orrerypb.Request_Config{
				Config: &orrerypb.SetClusterConfig{Config: wire.FromConfig(cfg), Replaces: s.stored},
			},
		},
	})
	return err
}

// PauseSchedule stops or resumes the firing of due times.
func (c *Client) PauseSchedule(paused bool) error {
	return c.pause(&orrerypb.PauseRequest{Paused: paused})
}

// PauseWrites refuses or allows the creation and change of jobs.
func (c *Client) PauseWrites(paused bool) error {
	return c.pause(&orrerypb.PauseRequest{Paused: paused, Writes: true})
}

func (c *Client) pause(r *orrerypb.PauseRequest) error {
	_, err := c.write(change{
		action: store.PauseAction(r.Paused, r.Writes),
		body:   &orrerypb.Request{Body: &orrerypb.Request_Pause{Pause: r}},
	})
	return err
}

// UpgradeNotes returns the first notes about jobs whose meaning a conversion could not keep, and the number of the others.
func (c *Client) UpgradeNotes() (first []*orrerypb.UpgradeNote, more int, err error) {
	response, err := c.read(&orrerypb.Request{
		Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{UpgradeNotes: true}},
	})
	return response.GetUpgradeNotes(), int(response.GetMoreUpgradeNotes()), err
}
