package httpapi

import (
	"encoding/json"
	"maps"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/pauses"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/settings"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// There are two pauses of the whole cluster. Dkron's paths pause writes to jobs while scheduling continues; Orrery's
// pause the schedule.

var settingsRoutes = []operation{{
	method:   "GET",
	path:     "/v1/cluster/config",
	id:       "getConfig",
	summary:  "the settings that all members share",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.ClusterConfig](),
	handler:  plain(getConfig),
}, {
	method:   "PUT",
	path:     "/v1/cluster/config",
	id:       "putConfig",
	summary:  "change settings that all members share; those that are left out stay, and null restores a default",
	needs:    adminCluster,
	common:   conditionalWrite,
	body:     bodyConfig,
	response: typeOf[api.ClusterConfig](),
	handler:  plain(putConfig),
}, {
	method:   "POST",
	path:     "/v1/cluster/config:plan",
	id:       "planConfig",
	summary:  "preview the history that a change of the settings would delete, and the jobs that it would move",
	needs:    adminCluster,
	common:   prettyOnly,
	body:     bodyConfig,
	response: typeOf[api.SettingsPlan](),
	handler:  plain(planConfig),
}, {
	method:   "GET",
	path:     "/v1/defaults",
	id:       "getDefaults",
	summary:  "the values in force where a request or a job gives none",
	needs:    readScope,
	common:   prettyRead,
	response: typeOf[api.Defaults](),
	handler:  plain(getDefaults),
}, {
	method:   "GET",
	path:     "/v1/pause",
	id:       "getPause",
	summary:  "whether creating and changing jobs is paused",
	needs:    readScope,
	common:   plainRead,
	response: typeOf[api.Paused](),
	handler:  plain(showWritesPaused),
}, {
	method:   "POST",
	path:     "/v1/pause",
	id:       "pause",
	summary:  "refuse to create or change jobs; scheduling, manual starts, toggles and deletes continue",
	needs:    writeCluster,
	common:   plainWrite,
	response: typeOf[api.Paused](),
	handler:  plain(pauseWrites),
}, {
	method:   "POST",
	path:     "/v1/unpause",
	id:       "unpause",
	summary:  "allow jobs to be created and changed again",
	needs:    writeCluster,
	common:   plainWrite,
	response: typeOf[api.Paused](),
	handler:  plain(resumeWrites),
}, {
	method:   "GET",
	path:     "/v1/schedule",
	id:       "getSchedule",
	summary:  "whether the schedule is paused",
	needs:    readScope,
	common:   plainRead,
	response: typeOf[api.Paused](),
	handler:  plain(showSchedulePaused),
}, {
	method:   "POST",
	path:     "/v1/schedule/pause",
	id:       "pauseSchedule",
	summary:  "stop firing due times; the jobs' misfire policies decide which of them run later",
	needs:    writeCluster,
	common:   plainWrite,
	response: typeOf[api.Paused](),
	handler:  plain(pauseSchedule),
}, {
	method:   "POST",
	path:     "/v1/schedule/resume",
	id:       "resumeSchedule",
	summary:  "resume firing due times",
	needs:    writeCluster,
	common:   plainWrite,
	response: typeOf[api.Paused](),
	handler:  withParams(resumeSchedule),
}}

// showSettings responds with a part of the settings.
func showSettings(c *call, part func(gateway.Settings) any) error {
	client := c.client()
	s, err := client.ConfiguredSettings()
	if err == nil {
		client.ReportIndex()
	}
	return c.reply(part(s), err)
}

func getConfig(c *call) error {
	return showSettings(c, func(s gateway.Settings) any {
		if version := s.ConfigVersion(); version != 0 {
			c.setETag(version)
		}
		return api.FromConfig(s.Config)
	})
}

func getDefaults(c *call) error {
	return showSettings(c, func(s gateway.Settings) any {
		return api.Defaults{
			NotifyWhen:       api.NotifiedEvents(job.Job{}, s.Config.Notify),
			NotifyWhenUnset:  api.NotifiedEvents(job.Job{}, job.ClusterNotify{}),
			AcknowledgeFor:   api.Duration(attention.AcknowledgedFor),
			TokenExpires:     api.Duration(defaultTokenLife),
			BackfillParallel: runs.DefaultParallel,
			RehearsalTakes:   api.Duration(rehearse.DefaultDuration),
		}
	})
}

func showWritesPaused(c *call) error {
	return showSettings(c, func(s gateway.Settings) any { return api.Paused{Paused: s.WritesPaused} })
}

func showSchedulePaused(c *call) error {
	return showSettings(c, func(s gateway.Settings) any { return api.Paused{Paused: s.SchedulePaused} })
}

// decodeConfig returns the latest settings, and their configuration with the changes in the body.
func decodeConfig(c *call) (former gateway.Settings, wanted job.ClusterConfig, err error) {
	body, err := c.body()
	if err != nil {
		return former, wanted, err
	}
	var sent api.ClusterConfig
	if err := decodeWhole(body, &sent); err != nil {
		return former, wanted, err
	}
	if former, err = c.client().LatestSettings(); err != nil {
		return former, wanted, err
	}
	var given map[string]json.RawMessage
	_ = json.Unmarshal(body, &given) // it has been decoded into a struct
	wanted, err = api.FromConfig(former.Config).With(sent, maps.Keys(given)).ToDomain()
	return former, wanted, err
}

func planConfig(c *call) error {
	_, cfg, err := decodeConfig(c)
	if err != nil {
		return err
	}
	return c.reply(settings.Plan(c.client(), cfg, time.Now()))
}

// putConfig fails with a conflict if the settings that it keeps change meanwhile.
func putConfig(c *call) error {
	former, cfg, err := decodeConfig(c)
	if err != nil {
		return err
	}
	only, err := c.conditionOn(func() (uint64, error) { return former.ConfigVersion(), nil })
	if err != nil {
		return err
	}
	version := only.version
	if version == 0 || version == wire.AnyJob { // there always are settings
		version = former.ConfigVersion()
	}
	err = only.explainConflict(c.client().SetConfigIf(cfg, version))
	if err == nil {
		c.client().Warn("", settings.Warnings(former.Config, cfg)...)
	}
	return c.reply(api.FromConfig(cfg.WithDefaults()), err)
}

func pauseWrites(c *call) error {
	return c.reply(api.Paused{Paused: true}, c.client().PauseWrites(true))
}
func resumeWrites(c *call) error { return c.reply(api.Paused{}, c.client().PauseWrites(false)) }
func pauseSchedule(c *call) error {
	return c.reply(api.Paused{Paused: true}, c.client().PauseSchedule(true))
}

func resumeSchedule(c *call, q missedParams) error {
	return c.reply(api.Paused{}, pauses.ResumeSchedule(c.client(), q.value()))
}
