package agent

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/observe"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/telemetry"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/link"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// measure opens the telemetry, and adds the metrics that every member has. state is nil on members without one.
func (m *member) measure(state telemetry.State) {
	metrics := m.observer.Metrics
	metrics.Gauge("orrery_attempts_running", "Attempts that run on this member.", func() float64 {
		return float64(m.executor.Count())
	})
	metrics.Gauge("orrery_leader", "1 while this member leads.", func() float64 {
		return observe.Flag(m.leader.get() == m.name)
	})
	metrics.Collect(m.measureDisk)
	metrics.Collect(m.outputs.measure)
	m.openTelemetry(state)
}

// measureCluster adds the metrics of gossip and the transport and, on a server, those of raft and the state.
func (m *clusterMember) measureCluster() {
	metrics := m.observer.Metrics
	metrics.Collect(m.measureMembers)
	metrics.Collect(m.measureTransport)
	metrics.Collect(m.measureCertificates)
	metrics.Gauge(
		"orrery_links_relayed",
		"Links of remote workers that this member passes on to a server.",
		func() float64 { return float64(m.workers.relay.Open()) },
	)
	if m.raft == nil {
		return
	}
	m.observer.Serve(observe.Server{StartIndex: m.raft.StartIndex, Jobs: m.jobStates, JobsShown: m.cfg.MetricsJobs})
	metrics.Gauge("orrery_voting", "1 while this server counts for the majority.", func() float64 {
		return observe.Flag(m.raft.Votes())
	})
	metrics.Collect(m.measureState)
	metrics.Collect(m.measureRaft)
	metrics.Collect(m.measureWorkers)
	metrics.Collect(m.replica.measure)
	metrics.Collect(func(set observe.Set) { m.api.Measure(m.cfg.MetricsJobs, set) })
}

const memberFailedHelp = "1 while gossip considers a member failed, or a remote worker has no link to this server."

func (m *clusterMember) measureMembers(set observe.Set) {
	names := map[placement.MemberStatus]string{
		placement.MemberAlive:  "alive",
		placement.MemberFailed: "failed",
		placement.MemberLeft:   "left",
	}
	count := map[placement.MemberStatus]int{}
	for _, info := range m.gossip.Members() {
		count[info.Status]++
		if m.cfg.Server && info.Status != placement.MemberLeft {
			// If all members reported this, the number of series would be quadratic.
			set(
				"orrery_member_failed",
				memberFailedHelp,
				false,
				observe.Flag(info.Status == placement.MemberFailed),
				"member",
				info.Name,
			)
		}
	}
	for status, name := range names {
		set("orrery_members_"+name, "Members that gossip considers "+name+".", false, float64(count[status]))
	}
}

func (m *clusterMember) measureTransport(set observe.Set) {
	s := m.transport.Stats()
	set("orrery_frames_sent_total", "Frames sent to other members.", true, float64(s.Sent))
	set("orrery_frames_received_total", "Frames received from other members.", true, float64(s.Received))
	set("orrery_handshakes_refused_total", "Connections refused as unknown or too many.", true, float64(s.Refused))
	set("orrery_peers_connected", "Members with an open connection.", false, float64(s.Connected))
	set("orrery_frames_queued", "Frames waiting to be sent.", false, float64(s.Queued))
	set("orrery_frames_queued_bytes", "Bytes of queued frames.", false, float64(s.QueuedBytes))
	for reason, n := range s.Dropped {
		set("orrery_frames_dropped_total", "Frames dropped, by reason.", true, float64(n), "reason", reason)
	}
}

func (m *clusterMember) measureWorkers(set observe.Set) {
	workers, s := m.workers.hub.Workers(), m.workers.hub.Stats()
	for _, w := range workers {
		if name := w.Record.GetName(); !m.isInGossip(name) {
			failed := !w.Up && !api.FromWorker(w.Record, false, time.Now()).Expected
			set("orrery_member_failed", memberFailedHelp, false, observe.Flag(failed), "member", name)
		}
	}
	set("orrery_remote_workers", "Remote workers that are admitted.", false, float64(len(workers)))
	set(
		"orrery_link_violations_total",
		"Links closed because their worker broke the protocol.",
		true,
		float64(s.Violations),
	)
	set(
		"orrery_link_throttled_seconds_total",
		"Time that links have waited because their workers sent too much.",
		true,
		s.Throttled.Seconds(),
	)
	measureLinks(s, set)
}

// measureLinks measures the links of a server or of a remote worker.
func measureLinks(s link.Stats, set observe.Set) {
	set("orrery_links_up", "Links of this server or remote worker that are up.", false, float64(s.Up))
	set("orrery_links_opened_total", "Links opened.", true, float64(s.Opened))
	set("orrery_links_refused_total", "Requests for a link that were refused.", true, float64(s.Refused))
	set("orrery_link_frames_sent_total", "Messages sent over links.", true, float64(s.Sent))
	set("orrery_link_frames_received_total", "Messages received over links.", true, float64(s.Received))
	set(
		"orrery_link_frames_dropped_total",
		"Messages dropped because a link was down or too slow.",
		true,
		float64(s.Dropped),
	)
}

// measureDisk measures the disk of the data directory: a server with a full disk cannot vote.
func (m *member) measureDisk(set observe.Set) {
	set(
		"orrery_disk_unwritable",
		"1 while this member cannot write to its data-dir.",
		false,
		observe.Flag(m.diskState().IsSick()),
	)
	if m.disk.hangs() {
		return // a network mount that hangs would not report its size either
	}
	if free, size, ok := diskSpace(m.cfg.DataDir); ok {
		set("orrery_disk_free_bytes", "Free space for this member on the disk of data-dir.", false, float64(free))
		set("orrery_disk_size_bytes", "Size of the disk of data-dir.", false, float64(size))
	}
}

func (m *clusterMember) measureRaft(set observe.Set) {
	for name, text := range m.raft.Stats() {
		if n, err := strconv.ParseFloat(text, 64); err == nil {
			set("orrery_raft_"+strings.ReplaceAll(name, "-", "_"), "Statistic of the Raft library.", false, n)
		}
	}
}

// measureState adds metrics of the whole cluster from the local state.
func (m *clusterMember) measureState(set observe.Set) {
	open, known := m.read(&orrerypb.Request{Body: &orrerypb.Request_ListExecutions{
		ListExecutions: &orrerypb.ListExecutionsRequest{Open: true, Limit: 1},
	}})
	if !known {
		return
	}
	set("orrery_executions_open", "Open executions in the whole cluster.", false, float64(open.GetTotal()))
	if status, known := m.read(&orrerypb.Request{
		Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}},
	}); known {
		set(
			"orrery_schedule_paused",
			"1 while the schedule of the cluster is paused.",
			false,
			observe.Flag(status.GetPaused()),
		)
		set(
			"orrery_notifications_waiting",
			"Notifications waiting to be delivered.",
			false,
			float64(status.GetNotifications()),
		)
		set(
			"orrery_writes_paused",
			"1 while changes of jobs are paused.",
			false,
			observe.Flag(status.GetWritesPaused()),
		)
		archive := status.GetArchive()
		set(
			"orrery_archive_failing",
			"1 while executions and audit entries cannot be written to the archive.",
			false,
			observe.Flag(archive.GetError() != ""),
		)
		set(
			"orrery_archive_rows_waiting",
			"Executions and audit entries that wait for the archive.",
			false,
			float64(archive.GetRows()),
		)
		set(
			"orrery_archive_outbox_used_ratio",
			"Share of the room for them that is used; at 1, the oldest are dropped.",
			false,
			float64(archive.GetBytes())/store.ArchiveOutboxBytes,
		)
		set("orrery_archive_rows_dropped_total",
			"Executions and audit entries that the archive lacks because too many waited.", true,
			float64(archive.GetDropped().GetExecutions()+archive.GetDropped().GetAuditEntries()))
	}
}

// read queries the local state for metrics. known is false while the server catches up: old
// values would look like falling counters.
func (m *clusterMember) read(r *orrerypb.Request) (response *orrerypb.Response, known bool) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second) // half of a scrape's timeout
	defer cancel()
	response, err := m.ask(ctx, r)
	return response, err == nil && m.raft.CaughtUp()
}

// jobsPerPage is how many jobs one request reads. It occupies the Store for four milliseconds.
const jobsPerPage = 1000

// jobStates implements [observe.Jobs].
func (m *clusterMember) jobStates(limit int) (states []*orrerypb.JobState, total int, known bool) {
	for last := ""; ; last = states[len(states)-1].GetName() {
		page, known := m.read(&orrerypb.Request{Body: &orrerypb.Request_ListJobs{ListJobs: &orrerypb.ListJobsRequest{
			Brief: true, After: last, Limit: uint64(min(jobsPerPage, limit-len(states))),
		}}})
		if !known {
			return nil, 0, false
		}
		for _, job := range page.GetJobs() {
			states = append(states, job.GetState())
		}
		if len(page.GetJobs()) < jobsPerPage || len(states) == limit {
			return states, int(page.GetTotal()), true
		}
	}
}
