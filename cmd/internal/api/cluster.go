package api

import (
	"cmp"
	"fmt"
	"iter"
	"reflect"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// Member is a member in Dkron's format, which is serf's, with our additions.
type Member struct {
	Name        string            `json:"Name"`
	Addr        string            `json:"Addr"`
	Port        uint16            `json:"Port"`
	Tags        map[string]string `json:"Tags"`
	Status      int               `json:"Status" doc:"1 alive, 2 leaving, 3 left, 4 failed"`
	ProtocolMin uint8             `json:"ProtocolMin"`
	ProtocolMax uint8             `json:"ProtocolMax"`
	ProtocolCur uint8             `json:"ProtocolCur"`
	DelegateMin uint8             `json:"DelegateMin"`
	DelegateMax uint8             `json:"DelegateMax"`
	DelegateCur uint8             `json:"DelegateCur"`
	ID          string            `json:"id" doc:"the name"`
	StatusText  string            `json:"statusText" enum:"alive,leaving,left,failed"`

	Server      bool     `json:"server"`
	Draining    bool     `json:"draining,omitempty" doc:"the member gets no new work"`
	Foreign     bool     `json:"-"` // a server of another cluster
	Incarnation uint64   `json:"incarnation"`
	Executors   []string `json:"executors,omitempty" doc:"executors that the member offers"`
	Slots       int      `json:"slots,omitempty" doc:"number of jobs that can run here concurrently; an HTTP call counts as 1/32 or less; 0 is unknown"`
	Version     string   `json:"version,omitempty"`

	Resources map[string]int64 `json:"resources,omitempty" doc:"the member's resources other than slots; only the leader knows"`
	RunAs     string           `json:"run_as,omitempty" doc:"users that it runs jobs as, comma-separated; only the leader knows"`
	Outdated  bool             `json:"outdated,omitempty" doc:"it runs an earlier release, and gets no new jobs until it is upgraded; only the leader knows"`
	Sick      bool             `json:"sick,omitempty" doc:"it cannot write or start jobs, and gets only work that no healthy member can run; only the leader knows"`

	OnlySu   string `json:"only_su,omitempty" doc:"the only user that a job's su may name, because the agent cannot switch to another; - if su is disabled; only the leader knows"`
	PausedBy string `json:"paused_by,omitempty" doc:"the pause that keeps new work from it now; only with resources=true"`

	Remote *RemoteWorker `json:"remote,omitempty" doc:"only for a remote worker, which has no address"`
}

// maxListedNames is how many names fit into a sentence.
const maxListedNames = 5

// ListNames joins names for a sentence, and counts those after the first few: "a, b, c, d, e and 7 more".
func ListNames(names []string) string {
	if more := len(names) - maxListedNames; more > 0 {
		names = append(names[:maxListedNames:maxListedNames], fmt.Sprintf("%d more", more))
	}
	return check.AndList(names)
}

// The states of a member, as numbered by serf.
const (
	MemberAlive  = 1
	MemberLeft   = 3
	MemberFailed = 4
)

// SetStatus sets Status and StatusText. A suspect member counts as alive.
func (m *Member) SetStatus(s placement.MemberStatus) {
	switch s {
	case placement.MemberFailed:
		m.Status = MemberFailed
		m.StatusText = "failed"
	case placement.MemberLeft:
		m.Status = MemberLeft
		m.StatusText = "left"
	default:
		m.Status = MemberAlive
		m.StatusText = "alive"
	}
}

// Agent describes a member, as returned by /v1.
type Agent struct {
	Agent map[string]string `json:"agent" doc:"name, version"`
	Serf  map[string]string `json:"serf"`
	Tags  map[string]string `json:"tags"`
}

// Health is the response of /health and the paths below it.
type Health struct {
	Status string `json:"status" enum:"healthy,unhealthy"`
	Leader bool   `json:"leader" doc:"whether this member is the leader"`
	Reason string `json:"reason,omitempty"`

	Trouble  string `json:"trouble,omitempty" enum:"disk,log,certificate,starts" doc:"set if only an operator can fix the cause: the member cannot write to its disk, or even to its raft log, or it needs a new certificate, or it cannot start jobs"`
	TempOnly bool   `json:"temp_only,omitempty" doc:"with the trouble disk: only the temporary directory is affected, and not the data-dir"`

	Warning    string `json:"warning,omitempty" doc:"what needs attention although the member may be healthy, such as a certificate that expires soon"`
	LinkAtRisk bool   `json:"link_at_risk,omitempty" doc:"this remote worker may fail to connect after its links break or it restarts; the warning has the cause"`

	PodsError   string `json:"pods_error,omitempty" doc:"why this member keeps failing to list the pods of its kubernetes-namespace"`
	EngineError string `json:"engine_error,omitempty" doc:"why this member keeps failing to reach its container engine"`

	ClockAhead Duration `json:"clock_ahead,omitempty" doc:"how far this member's clock is ahead of cluster time, negative if behind; absent if within tolerance"`

	Comparison *Comparison `json:"comparison,omitempty" doc:"what this server has found by comparing its state with the others; absent if nothing needs attention"`

	Memory *MemoryUse `json:"memory,omitempty" doc:"the agent's use of memory; absent unless it is near the limit of its container, service or machine"`

	Unsent *UnsentOutput `json:"unsent_output,omitempty" doc:"this member's output that is not in the archive; absent if none waits and none was dropped in the last day"`

	ArchiveAway      bool `json:"archive_away,omitempty" doc:"this server does not find the cluster's archive at its address; its log has the cause"`
	OtherCredentials bool `json:"other_credentials,omitempty" doc:"this server does not access the archive with the credentials that its AWS variables or files specify"`
}

// MemoryUse is how much memory an agent has, and can have at most.
type MemoryUse struct {
	Used  int64 `json:"used_bytes" doc:"resident memory, without the jobs' processes"`
	Limit int64 `json:"limit_bytes"`
}

// The values of [Health.Trouble].
const (
	TroubleDisk        = "disk"        // the member cannot write to its disk
	TroubleLog         = "log"         // nor to its raft log, so it does not count for the majority
	TroubleCertificate = "certificate" // a certificate has expired, or soon will
	TroubleStarts      = "starts"      // the member's supervisor does not answer, or cannot start anything
)

// UnsentOutput is the output of a member that is not in the archive.
type UnsentOutput struct {
	Waiting int      `json:"waiting" doc:"number of attempts whose output waits to be sent"`
	Waited  Duration `json:"waited" doc:"how long the oldest output has waited"`
	Dropped int      `json:"dropped" doc:"number of attempts whose output was dropped unsent since the agent started; reset to 0 a day after the last drop"`
	Sending bool     `json:"sending,omitempty" doc:"output is being sent, and no write has failed lately"`
}

// Comparison is what a server has found by comparing its state with the others.
type Comparison struct {
	Diverged     uint64 `json:"diverged,omitempty" doc:"log index at which its state was found to differ; present while the state is not used"`
	RebuildError string `json:"rebuild_error,omitempty" doc:"why the latest rebuild failed"`
	Jobs         int    `json:"jobs" doc:"number of jobs in its state"`

	States [][]string `json:"states,omitempty" doc:"the servers, grouped by state; present while none has a majority"`
	Silent []string   `json:"silent,omitempty" doc:"with states: the servers that did not answer"`
	Copies []string   `json:"copies,omitempty" doc:"with states: the servers whose state is a copy, and does not count toward a majority"`

	Kept []string `json:"kept,omitempty" doc:"files in its data-dir with states that were replaced, oldest first"`
}

// Paused says whether the scheduler is paused.
type Paused struct {
	Paused bool `json:"paused"`
}

// Stats counts ended executions by day.
type Stats struct {
	Stats []DayCount `json:"stats" doc:"oldest first"`
}

// DayCount is one day in UTC.
type DayCount struct {
	Date         time.Time `json:"date" doc:"start of the day"`
	SuccessCount uint64    `json:"success_count"`
	FailedCount  uint64    `json:"failed_count"`
}

// Peer is a raft server.
type Peer struct {
	Node    string `json:"node"`
	ID      string `json:"id"`
	Address string `json:"address"`
	Leader  bool   `json:"leader"`
	Voter   bool   `json:"voter"`
}

// ClusterConfig holds the settings shared by all members. Zero values stand for the defaults.
type ClusterConfig struct {
	Zone            string   `json:"zone,omitempty"`
	LostAfter       Duration `json:"lost_after,omitempty"`
	HeartbeatEvery  Duration `json:"heartbeat_every,omitempty"`
	MisfireAfter    Duration `json:"misfire_after,omitempty"`
	MaxClockSkew    Duration `json:"max_clock_skew,omitempty"`
	HistoryMaxBytes int64    `json:"history_max_bytes,omitempty"`
	HistoryMaxAge   Duration `json:"history_max_age,omitempty"`
	RequestsKept    int      `json:"requests_kept,omitempty"`
	RequestsMaxAge  Duration `json:"requests_max_age,omitempty"`
	DkronPlacement  bool     `json:"dkron_placement"`
	Compat          string   `json:"compat,omitempty" enum:"none,dkron" doc:"dkron: jobs that do not set compat behave as in Dkron"`
	NotifyBefore    bool     `json:"notify_before,omitempty" doc:"call the members' webhooks when executions start"`
	NotifyAfter     string   `json:"notify_after,omitempty" enum:"none,failure,all" doc:"call the members' webhooks after no, failed or all executions"`
	NotifyWhen      Words    `json:"notify_when,omitempty" enum:"failure,recovery,missed,slow,late" doc:"notifications for jobs that do not set notify.when; default all but slow"`
}

var configColumns = columnsOf(reflect.TypeFor[ClusterConfig]())

// With returns c with the values that other has for some settings. As in JSON, the case of a name does not matter.
func (c ClusterConfig) With(other ClusterConfig, names iter.Seq[string]) ClusterConfig {
	for name := range names {
		for _, column := range configColumns {
			if strings.EqualFold(name, column.name) {
				reflect.ValueOf(&c).Elem().Field(column.index).Set(reflect.ValueOf(other).Field(column.index))
			}
		}
	}
	return c
}

// SettingsPlan says what a change of the settings would do that cannot simply be undone.
type SettingsPlan struct {
	Effects []string `json:"effects" doc:"lines for people about the history that would be deleted and the jobs that would move; empty if there is nothing to confirm"`
}

// FormatExactSize returns a size such as 256MiB, without rounding it.
func FormatExactSize(bytes int64) string {
	return strings.Replace(placement.FormatAmount(placement.ResourceMemory, bytes), "B", "iB", 1)
}

// FromConfig converts the settings to their JSON form.
func FromConfig(w job.ClusterConfig) ClusterConfig {
	return ClusterConfig{
		Zone:            w.Zone,
		LostAfter:       Duration(w.LostAfter),
		HeartbeatEvery:  Duration(w.HeartbeatEvery),
		MisfireAfter:    Duration(w.MisfireAfter),
		MaxClockSkew:    Duration(w.MaxClockSkew),
		HistoryMaxBytes: w.HistoryMaxBytes,
		HistoryMaxAge:   Duration(w.HistoryMaxAge),
		RequestsKept:    w.RequestsKept,
		RequestsMaxAge:  Duration(w.RequestsMaxAge),
		DkronPlacement:  w.DkronPlacement,
		Compat:          enumName(w.Compat),
		NotifyBefore:    w.Notify.Before,
		NotifyAfter:     enumName(w.Notify.After),
		NotifyWhen:      w.Notify.When.Names(),
	}
}

// ToDomain is the inverse of FromConfig.
func (c ClusterConfig) ToDomain() (job.ClusterConfig, error) {
	w := job.ClusterConfig{
		Zone:            c.Zone,
		LostAfter:       time.Duration(c.LostAfter),
		HeartbeatEvery:  time.Duration(c.HeartbeatEvery),
		MisfireAfter:    time.Duration(c.MisfireAfter),
		MaxClockSkew:    time.Duration(c.MaxClockSkew),
		HistoryMaxBytes: c.HistoryMaxBytes,
		HistoryMaxAge:   time.Duration(c.HistoryMaxAge),
		RequestsKept:    c.RequestsKept,
		RequestsMaxAge:  time.Duration(c.RequestsMaxAge),
		DkronPlacement:  c.DkronPlacement,
		Notify:          job.ClusterNotify{Before: c.NotifyBefore},
	}
	var err error
	w.Notify.When, err = job.ParseNews(c.NotifyWhen)
	if err != nil {
		return w, check.OfValue("notify_when", err)
	}
	return w, cmp.Or(w.Compat.UnmarshalText([]byte(c.Compat)), w.Notify.After.UnmarshalText([]byte(c.NotifyAfter)))
}

// Recording describes the recording of a member's latest decisions.
type Recording struct {
	Member string    `json:"member"`
	Since  time.Time `json:"since,omitzero" doc:"time of the oldest decision; absent if nothing is recorded"`
	Bytes  int64     `json:"bytes"`
	Limit  int64     `json:"limit" doc:"maximum size in bytes; 0 disables the recording"`
}
