package notify

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Alertmanager drops an alert that is not repeated within its resolve_timeout, five minutes by default, and all alerts
// when it restarts. So the open ones are repeated. They have no end time: it would come from a different clock, and
// Alertmanager discards a recovery that seems to be after the end or in the future.

const (
	// repeatInterval is how often open alerts are repeated, as in Prometheus.
	repeatInterval = time.Minute

	// alertsPerRequest bounds the incidents in one request.
	alertsPerRequest = 100
)

// alert is an alert as Alertmanager's API accepts it. Its labels identify it.
type alert struct {
	Labels       map[string]string `json:"labels"`
	Annotations  map[string]string `json:"annotations"`
	StartsAt     *time.Time        `json:"startsAt,omitempty"`
	EndsAt       *time.Time        `json:"endsAt,omitempty"` // nil: when it is no longer repeated
	GeneratorURL string            `json:"generatorURL,omitempty"`
}

// problemAlert is the name of the alerts about the cluster's own problems. The label problem tells them apart.
const problemAlert = "OrreryClusterProblem"

// alertNameOf returns the name of the alert for a kind of a job's attention.
func alertNameOf(kind attention.Kind) string {
	switch kind {
	case attention.Failed, attention.Paused:
		return "OrreryJobFailed"
	case attention.Missed, attention.Unplaced:
		return "OrreryJobMissed"
	case attention.Slow:
		return "OrreryJobSlow"
	case attention.Late:
		return "OrreryJobLate"
	case attention.Stuck:
		return "OrreryJobStuck"
	}
	return "OrreryJobProblem"
}

// alertNamesOf returns the names of the alerts that fire for an incident, which may be nil.
func alertNamesOf(told *orrerypb.Told) (names []string) {
	switch {
	case told == nil || told.Acknowledged:
		return nil
	case incident.JobOf(told.Incident) == "":
		return []string{problemAlert}
	}
	for _, kind := range told.Kinds {
		names = append(names, alertNameOf(kind))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// alertmanager raises the alerts of some incidents, and ends those that they no longer have.
func alertmanager(s Service, n news) job.Webhook {
	all := []alert{}
	for _, change := range n.changes {
		firing := alertNamesOf(change.Told)
		for _, name := range firing {
			all = append(all, s.alertOf(name, change, n))
		}
		for _, name := range alertNamesOf(change.Former) {
			if !slices.Contains(firing, name) {
				ended := s.alertOf(name, change, n)
				ended.EndsAt = toSeconds(n.at)
				if ended.StartsAt.After(n.at) { // by another leader's clock; Alertmanager would refuse it
					ended.StartsAt = ended.EndsAt
				}
				all = append(all, ended)
			}
		}
	}
	h := payload(all)
	if !strings.HasSuffix(strings.TrimRight(s.url, "/"), "/alerts") {
		h.URL = s.at("api", "v2", "alerts").String()
	}
	return s.withBearer(h)
}

func (s Service) alertOf(name string, change incident.Change, n news) alert {
	told, m := cmp.Or(change.Told, change.Former), n.describe(change)
	a := alert{
		Labels:       map[string]string{"alertname": name},
		Annotations:  map[string]string{"summary": m.title, "description": m.body()},
		StartsAt:     toSeconds(wire.Time(told.SinceNs)),
		GeneratorURL: m.link,
	}
	switch job := incident.JobOf(told.Incident); {
	case job == "":
		a.Labels["problem"] = strings.TrimPrefix(told.Incident, incident.ProblemPrefix)
		a.Labels["severity"] = told.Severity
	case name == alertNameOf(attention.Slow):
		a.Labels["job_name"] = job
		a.Labels["severity"] = string(incident.Warning)
	default:
		a.Labels["job_name"] = job
		a.Labels["severity"] = string(incident.Error)
	}
	if s.cluster != "" {
		a.Labels["cluster"] = s.cluster
	}
	return a
}

func toSeconds(t time.Time) *time.Time { return new(t.UTC().Truncate(time.Second)) }
