package httpapi

import (
	"net/http"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/store"
)

var snapshotRoutes = []operation{{
	method:      "GET",
	path:        "/v1/snapshot",
	id:          "snapshot",
	summary:     "a snapshot of the current state",
	needs:       adminCluster,
	auditAction: store.ActionTakeSnapshot,
	media:       octets,
	handler:     plain(saveSnapshot),
}, {
	method:      "POST",
	path:        "/v1/snapshot",
	id:          "restoreSnapshot",
	summary:     "replace the state of the cluster with a snapshot",
	needs:       adminCluster,
	auditAction: store.ActionRestoreSnapshot,
	body:        bodyStream,
	response:    typeOf[string](),
	handler:     withParams(restoreSnapshot),
}, {
	method:   "POST",
	path:     "/v1/snapshot:plan",
	id:       "planRestore",
	summary:  "preview a restore: everything that it would run, hold, stop, drop or revive",
	needs:    adminCluster,
	common:   prettyOnly,
	body:     bodyStream,
	response: typeOf[api.RestorePlan](),
	handler:  withParams(planRestore),
}}

// saveSnapshot sends a snapshot of the leader's state. If it fails midway, the connection is aborted.
func saveSnapshot(c *call) error {
	self := c.api.backend.Self()
	switch standing := c.api.backend.Standing(); {
	case c.api.isLeader():
	case standing.Leader != "" && !c.who.Forwarded:
		return forward(c, standing.Leader, self.Name+" is not the leader")
	case !self.Server:
		return toServer(c)
	case !standing.CaughtUp:
		return check.Errorf(check.Unavailable, "%s may not have the latest state: %s", self.Name, standing.Waits)
	default:
		c.warn(self.Name + " knows no leader: this answer may be outdated")
	}
	c.w.Header().Set("Content-Type", "application/octet-stream")
	c.w.Header().Set("Content-Disposition", `attachment; filename="orrery.snapshot"`)
	return c.api.backend.Backup(c.r.Context(), slowWriter{c.w, c})
}

type restoreParams struct {
	RunMissed bool   `query:"run_missed" doc:"run the work that was due or open since the snapshot, according to each job's misfire and on_lost, and hold nothing"`
	Access    string `query:"access" doc:"where the roles, tokens, remote workers and secrets come from after the restore: cluster or snapshot; default: the cluster's if the snapshot is its own, and otherwise the snapshot's and the caller's"`
	Archive   string `query:"archive" doc:"address of the archive that records what has run since the snapshot; default: the one that the snapshot names"`
	Endpoint  string `query:"endpoint" doc:"S3 endpoint of that archive"`
	Region    string `query:"region" doc:"S3 region of that archive"`

	Addressing string `query:"addressing" doc:"S3 addressing style of that archive: path or virtual"`

	Drill bool `query:"drill" doc:"restore another cluster's snapshot for practice: start no job, send nothing and write to no archive until the next restore"`

	Now api.Time `query:"now" doc:"the time by the caller's clock; the restore is refused if the cluster's is more than 10 s behind that, the snapshot or the archive; default: clocks are not checked"`
}

// options builds the options of a restore from the request's query, caller and User-Agent. That also works for a
// forwarded request, because the forwarding member passes on the original caller and User-Agent.
func (q restoreParams) options(c *call) (how api.RestoreOptions, err error) {
	at := api.ArchiveAddress{URL: q.Archive, Endpoint: q.Endpoint, Region: q.Region, Addressing: q.Addressing}
	if at != (api.ArchiveAddress{}) {
		if err := archive.Location(at).Validate(); err != nil {
			return how, check.Invalidf("archive: %v", err)
		}
	}
	access, err := restore.ParseAccess(q.Access)
	how = api.RestoreOptions{RunMissed: q.RunMissed, Drill: q.Drill, Access: access, Archive: at, Caller: c.who.Author()}
	how.Asked = q.Now.Time
	return how, err
}

// restoreSnapshot replaces the state of the cluster.
func restoreSnapshot(c *call, q restoreParams) error {
	how, err := q.options(c)
	if err != nil {
		return err
	}
	if done, err := toLeader(c); done {
		return err
	}
	if err := c.api.backend.Restore(c.r.Context(), slowBody{c}, how); err != nil {
		return err
	}
	return c.json(http.StatusOK, "restored")
}

// planRestore says what restoreSnapshot would do.
func planRestore(c *call, q restoreParams) error {
	how, err := q.options(c)
	if err != nil {
		return err
	}
	if done, err := toLeader(c); done {
		return err
	}
	r, err := c.api.backend.PlanRestore(c.r.Context(), slowBody{c}, how)
	if err != nil {
		return err
	}
	plan := api.FromRestoration(r)
	return c.json(http.StatusOK, plan)
}
