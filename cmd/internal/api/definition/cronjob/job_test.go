package cronjob

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

var target = Target{Name: "report", Zone: "UTC", Now: time.Date(2027, 1, 2, 10, 0, 0, 0, time.UTC)}

// example is a CronJob, given by what it adds to the smallest one, and what becomes of it.
type example struct {
	schedule, metadata, cron, job, pod, container string

	has, lacks string // parts of the job's JSON without its quotes, separated by |
	notes      string // a part of each note, separated by |
	err        string
}

func (e example) manifest() string {
	return fmt.Sprintf(`apiVersion: batch/v1
kind: CronJob
metadata: {name: report, %s}
spec: {schedule: %q, jobTemplate: {spec: {template: {spec: {containers: [{name: main, image: app, %s}], %s}}, %s}}, %s}
`, e.metadata, cmp.Or(e.schedule, "0 6 * * *"), e.container, e.pod, e.job, e.cron)
}

func convert(t *testing.T, manifest string) (Result, error) {
	t.Helper()
	f, err := Read([]byte(manifest))
	if err != nil || len(f.CronJobs) != 1 {
		t.Fatalf("%+v, %v in\n%s", f, err, manifest)
	}
	return f.CronJobs[0].Convert(target)
}

const indexed = "completionMode: Indexed, completions: 5, backoffLimitPerIndex: 2, "

var examples = map[string]example{
	"defaults": {
		has:   "timezone:UTC|count:6,backoff:{initial:10s,max:10m}|terminationGracePeriodSeconds:30",
		lacks: "overlap|dst|misfire|each|disabled|history|INDEX",
	},
	"Forbid starts late": {cron: "concurrencyPolicy: Forbid", has: "overlap:queue|queue_keep:latest"},
	"Replace":            {cron: "concurrencyPolicy: Replace", has: "overlap:replace|at_least_once", notes: "waits"},
	"an unknown policy":  {cron: "concurrencyPolicy: forbid", err: "spec.concurrencyPolicy: expected one of Allow, "},
	"suspend":            {cron: "suspend: yes", has: "disabled:true", notes: "because of suspend"},
	"moved":              {cron: "suspend: true", metadata: "annotations: {orrery/moved: 'true'}", lacks: "disabled"},
	"suspended Jobs":     {job: "suspend: true", has: "disabled:true", notes: "created suspended"},
	"no pods":            {job: "parallelism: 0", has: "disabled:true", notes: "is 0"},
	"no time":            {cron: "startingDeadlineSeconds: 0", has: "disabled:true", notes: "0 seconds"},
	"limits": {
		cron: "startingDeadlineSeconds: 60", job: "activeDeadlineSeconds: 3600",
		pod: "activeDeadlineSeconds: 120, terminationGracePeriodSeconds: 300",
		has: "start_deadline:1m|,deadline:1h|timeout:2m|GracePeriodSeconds:300", lacks: "activeDeadline",
	},
	"a deadline in the queue": {
		schedule: "0,5 * * * *", cron: "concurrencyPolicy: Forbid", job: "activeDeadlineSeconds: 301",
		notes: "includes the wait",
	},
	"a deadline without a wait": {cron: "concurrencyPolicy: Forbid", job: "activeDeadlineSeconds: 3600"},
	"a quoted number":           {job: "backoffLimit: '3'", err: "spec.jobTemplate.spec.backoffLimit: expected a whole"},

	"weekends are made up": {schedule: "* * * * 1-5", has: "misfire_window:48h"},
	"months are made up":   {schedule: "@monthly", has: "misfire_window:744h"},
	"up to the deadline":   {schedule: "@monthly", cron: "startingDeadlineSeconds: 60", lacks: "misfire"},
	"DST matters":          {schedule: "TZ=Europe/Berlin 30 2 * * *", has: "gap:skip,repeat:both", notes: "DST"},
	"DST does not matter":  {cron: "timeZone: Europe/Berlin", has: "Europe/Berlin", lacks: "dst|misfire"},
	"two zones":            {schedule: "TZ=Asia/Tokyo @daily", cron: "timeZone: UTC", has: "Tokyo", notes: "ignored"},
	"an unknown zone":      {cron: "timeZone: Mars/Base", err: "Mars/Base"},
	"never due":            {schedule: "0 0 31 2 *", has: "@manually", notes: "never due"},
	"six fields":           {schedule: "0 0 6 * * *", err: "spec.schedule: expected five fields"},
	"a short period":       {schedule: "@every 10s", has: "@every 1m,", notes: "at most one|creation of the job"},
	"a period with a start": {
		schedule: "@every 90m", metadata: "creationTimestamp: 2026-05-01T10:00:07Z",
		has: "@every 1h30m from 2026-05-01T10:00:07Z",
	},

	"no retries":      {job: "backoffLimit: 0", pod: "restartPolicy: OnFailure", lacks: "retries|restartPolicy"},
	"OnFailure":       {pod: "restartPolicy: OnFailure", has: "backoff:{initial:10s}", notes: "new pod"},
	"endless retries": {job: "backoffLimit: 99999", has: "count:1000", notes: "maximum"},
	"completions":     {job: "completions: 3", has: "each:3|parallel:1|stop_after:1", lacks: "INDEX", notes: "shared"},
	"a work queue":    {job: "parallelism: 3, backoffLimit: 0", has: "each:3|parallel:3", notes: "needed one|finish"},
	"too many items":  {job: "completions: 2000", err: "each"},
	"indexes": {
		job: indexed + "parallelism: 9", pod: "initContainers: [{name: first, image: init}]", lacks: "stop_after",
		has: "each:5|parallel:5|count:2|INDEX,value:$(ORRERY_INDEX)}],image:app|(ORRERY_INDEX)}],image:init",
	},
	"failed indexes": {job: indexed + "maxFailedIndexes: 1, backoffLimit: 3", has: "stop_after:2", notes: "dropped"},
	"own index":      {job: indexed, container: "env: [{name: JOB_COMPLETION_INDEX, value: a}]", lacks: "ORRERY"},
	"host names":     {job: indexed, pod: "subdomain: workers", notes: "host names"},
	"policies": {
		job:   "podFailurePolicy: {}, successPolicy: {}, podReplacementPolicy: Failed, managedBy: example.com/queue",
		notes: "podFailurePolicy|successPolicy|managedBy",
	},
	"a short history": {cron: "successfulJobsHistoryLimit: 0", lacks: "history", notes: "latest 100"},
	"a long history":  {cron: "successfulJobsHistoryLimit: 10000", has: "history:10000", notes: "latest 10000"},

	"nodeName": {pod: "nodeName: n1", has: "operator:In,values:[n1]", lacks: "nodeName", notes: "tolerations"},
	"nodeName narrows every term": {
		pod: "nodeName: n1, affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: " +
			"{nodeSelectorTerms: [{matchExpressions: [{key: a}]}, {matchExpressions: [{key: b}]}]}}}",
		has: "key:a}],matchFields|key:b}],matchFields", notes: "tolerations",
	},
	"two containers": {container: "}, {name: proxy, image: proxy", has: "ends_with:all"},
	"the Job's name": {
		container: `env: [{name: JOB, valueFrom: {fieldRef: {fieldPath: "metadata.labels['job-name']"}}}]`,
		has:       "$(ORRERY_JOB)-$(ORRERY_EXECUTION)", lacks: "fieldRef", notes: "JOB is now",
	},
	"the Job's name in a file": {
		pod:   `volumes: [{name: v, downwardAPI: {items: [{fieldRef: {fieldPath: "metadata.labels['job-name']"}}]}}]`,
		notes: "refers to job-name",
	},
	"a termination message":  {container: "args: [date > /dev/termination-log]", notes: "results"},
	"a message from the log": {container: "terminationMessagePolicy: FallbackToLogsOnError", lacks: "Logs", notes: "drop"},
	"variables stay":         {container: `args: ["$(A) $B {{.name}}"]`, has: "$(A) $B {{.name}}"},
	"a parameter":            {container: `args: ['{{param "date"}}']`, err: "reference"},
	"a secret":               {container: `args: ['{{secret "db"}}']`, err: "reference"},
	"a whole secret":         {container: `args: ['secret://db']`, err: "reference"},
	"a template":             {container: `args: ['{{ .Values.day }}']`, err: "helm template"},
	"a placeholder":          {metadata: "namespace: $NAMESPACE", err: "metadata.namespace: expected lower-case"},
	"a number as a word":     {container: "args: [sleep, 5]", err: "containers[0].args: expected strings"},
	"passwords": {
		container: "env: [{name: PGPASSWORD, value: horse}, {name: TOKEN_FILE, value: /run/token}]",
		notes:     "PGPASSWORD seems",
	},
	"YAML 1.1": {
		pod: "hostNetwork: on, volumes: [&v {name: a, secret: {defaultMode: 0644}}, {<<: *v, name: b}]",
		has: "hostNetwork:true|name:b,secret:{defaultMode:420}",
	},
	"wrong fields": {
		cron: "backoffLimit: 1, timezone: Asia/Tokyo", pod: "imagePullPolicy: Always", container: "novelty: 1",
		has: "count:6|novelty:1", lacks: "Tokyo|Always",
		notes: "belongs in spec.jobTemplate.spec|did you mean timeZone?|belongs in a container|unknown, but kept",
	},
	"what the server adds": {
		metadata:  "uid: u, annotations: {kubectl.kubernetes.io/last-applied-configuration: x}",
		cron:      "successfulJobsHistoryLimit: 3, failedJobsHistoryLimit: 1, suspend: false",
		pod:       "dnsPolicy: ClusterFirst, securityContext: {}, serviceAccount: a, serviceAccountName: a, os: null",
		container: "resources: {}, terminationMessagePath: /dev/termination-log, terminationMessagePolicy: File",
		has:       "serviceAccountName:a", lacks: "dns|security|serviceAccount:|resources|Message|null",
	},
	"metadata": {
		metadata: "labels: {app: shop, helm.sh/chart: c}, annotations: {description: Sums, other: x}",
		has:      "labels:{app:shop}|description:Sums", notes: "may resume it|dropped: other",
	},
}

func parts(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '|' })
}

func TestConvert(t *testing.T) {
	for name, e := range examples {
		t.Run(name, func(t *testing.T) {
			result, err := convert(t, e.manifest())
			if (err != nil) != (e.err != "") || !strings.Contains(fmt.Sprint(err), e.err) {
				t.Fatalf("error %v, want %q", err, e.err)
			}
			job, _ := option.CompactJSON([]any{result.Job.AsWritten(), result.Job.ExecutorConfig})
			job = strings.NewReplacer(`"`, "", `\`, "").Replace(job)
			for _, part := range parts(e.has) {
				if !strings.Contains(job, part) {
					t.Errorf("%s is not in %s", part, job)
				}
			}
			for _, part := range parts(e.lacks) {
				if strings.Contains(job, part) {
					t.Errorf("%s is in %s", part, job)
				}
			}
			if len(result.Notes) != len(parts(e.notes)) {
				t.Fatalf("notes %q, want %q", result.Notes, e.notes)
			}
			for i, part := range parts(e.notes) {
				if !strings.Contains(result.Notes[i], part) {
					t.Errorf("%q is not in %q", part, result.Notes[i])
				}
			}
		})
	}
}

// Whatever is converted can be printed, and reads back as the same valid job.
func FuzzConvert(f *testing.F) {
	for _, e := range examples {
		f.Add([]byte(e.manifest()))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		found, _ := Read(data)
		for _, m := range found.CronJobs {
			result, err := m.Convert(target)
			if err != nil {
				continue
			}
			printed, err := yaml.Marshal(result.Job.AsWritten())
			if err != nil {
				t.Fatal(err)
			}
			again, err := definition.ParseFile("jobs.yml", printed)
			if err != nil {
				t.Fatalf("%v in\n%s", err, printed)
			}
			problems := again[0].Problems(job.ClusterConfig{})
			if keys := api.DifferingKeys(result.Job, again[0].Job); len(keys)+len(problems) > 0 {
				t.Fatalf("problems %v and changed keys %v in\n%s", problems, keys, printed)
			}
		}
	})
}
