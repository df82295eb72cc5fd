package cronjob

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// MovedAnnotation marks a CronJob that is suspended only because its job has taken over. Another import does not
// disable that job.
const MovedAnnotation = "orrery/moved"

// Target has what a job needs and its CronJob does not say.
type Target struct {
	Name string
	Tags map[string]string // nil: any member
	Zone string            // of the controller manager; "": UTC, with a note
	Now  time.Time         // the schedule is examined from here on
}

// Result is a converted CronJob.
type Result struct {
	Job       api.Job
	Notes     []string // what differs or is ignored. They do not name the job
	Suspended bool     // the CronJob creates no Jobs
}

// conversion is the state of [Manifest.Convert].
type conversion struct {
	report
	job api.Job

	// Parts of a copy of the manifest.
	root, metadata, cronSpec, jobTemplate, jobSpec, podTemplate, podSpec object
}

// Convert returns a valid job, or an error with code Invalid. The notes are set in both cases, since a misplaced field
// may explain a missing one.
func (m Manifest) Convert(to Target) (Result, error) {
	c := &conversion{job: api.Job{Name: to.Name, Tags: to.Tags, Executor: option.ExecutorKubernetes}}
	c.root = object{fields: normalizedMap(m.fields), report: &c.report}.as(topLevel)
	c.metadata = c.root.child("metadata").as(metadataLevel)
	c.cronSpec = c.root.child("spec").as(cronLevel)
	c.jobTemplate = c.cronSpec.child("jobTemplate").as(templateLevel)
	c.jobSpec = c.jobTemplate.child("spec").as(jobLevel)
	c.podTemplate = c.jobSpec.child("template").as(templateLevel)
	c.podSpec = c.podTemplate.child("spec").as(podLevel)
	misplaced := c.notes

	c.checkSource()
	c.convertMetadata()
	c.convertSuspension()
	c.convertLimits()
	c.convertSchedule(to)
	c.convertCompletions()
	c.convertRetries()
	c.notePolicies()
	c.convertPod()
	if c.err == nil {
		_, c.err = c.job.ToDomain(job.ClusterConfig{})
	}
	if c.err != nil {
		return Result{Notes: misplaced}, c.err
	}
	return Result{Job: c.job, Notes: c.notes, Suspended: c.cronSpec.flag("suspend")}, nil
}

// objectName matches the names that Kubernetes accepts. They are valid for jobs, and need no quotes in a shell.
var objectName = regexp.MustCompile(`^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$`)

// checkSource refuses a manifest that still has placeholders.
func (c *conversion) checkSource() {
	whole, err := option.CompactJSON([]any{c.metadata.fields["name"], c.cronSpec.fields})
	if err != nil {
		c.fail("spec: %v", err)
	}
	if templateAction.MatchString(whole) && !c.metadata.has("uid") { // what a server has stored is rendered
		c.fail(unrendered)
	}
	const expected = "lower-case letters and digits, with - or . between them"
	if !objectName.MatchString(c.metadata.text("name")) {
		c.metadata.refuse("name", expected)
	}
	if namespace := c.metadata.text("namespace"); namespace != "" && !objectName.MatchString(namespace) {
		c.metadata.refuse("namespace", expected)
	}
}

// installerMark matches the labels and annotations of tools that install a CronJob, and may do so again.
var installerMark = regexp.MustCompile(`^app\.kubernetes\.io/managed-by$|(helm\.sh|argoproj\.io|fluxcd\.io)/`)

func (c *conversion) convertMetadata() {
	labels, annotations := c.metadata.texts("labels"), c.metadata.texts("annotations")
	keys := slices.Concat(check.SortedKeys(labels), check.SortedKeys(annotations))
	if c.metadata.has("ownerReferences") || slices.ContainsFunc(keys, installerMark.MatchString) {
		c.note("Helm, an operator or another tool manages the CronJob, and may resume it: suspend it there too")
	}
	maps.DeleteFunc(labels, func(key, _ string) bool { return installerMark.MatchString(key) })
	if len(labels) > 0 {
		c.job.Labels = labels
	}
	c.job.Description = cmp.Or(annotations["kubernetes.io/description"], annotations["description"])
	c.noteDropped("annotations of the CronJob", annotations, func(key string) bool {
		return installerMark.MatchString(key) || slices.Contains(handledAnnotations, key)
	})
	ofJobs := c.jobTemplate.child("metadata").as(metadataLevel)
	c.noteDropped("annotations of jobTemplate", ofJobs.texts("annotations"), installerMark.MatchString)
	c.noteDropped("labels of jobTemplate", ofJobs.texts("labels"), func(key string) bool {
		return installerMark.MatchString(key) || labels[key] != ""
	})
}

var handledAnnotations = []string{
	"description", "kubernetes.io/description", "kubectl.kubernetes.io/last-applied-configuration", MovedAnnotation,
}

func (c *conversion) noteDropped(what string, values map[string]string, handled func(key string) bool) {
	if keys := slices.DeleteFunc(check.SortedKeys(values), handled); len(keys) > 0 {
		c.note("%s are dropped: %s", what, strings.Join(keys, ", "))
	}
}

// convertSuspension disables the job if the CronJob starts no pods.
func (c *conversion) convertSuspension() {
	switch {
	case c.cronSpec.flag("suspend") && !c.metadata.child("annotations").has(MovedAnnotation):
		c.note("disabled because of suspend: unlike Kubernetes, `orrery job enable` makes up no missed due time")
	case c.jobSpec.flag("suspend"):
		c.note("disabled, because its Jobs are created suspended: nothing here waits for what resumes them")
	case c.jobSpec.count("parallelism", 1) == 0, c.jobSpec.count("completions", 1) == 0:
		c.note("disabled, because no pod starts if parallelism or completions is 0")
	case c.cronSpec.count("startingDeadlineSeconds", 1) == 0, c.jobSpec.count("activeDeadlineSeconds", 1) == 0:
		c.note("disabled, because no pod starts within a deadline of 0 seconds")
	default:
		return
	}
	c.job.Disabled = true
}

// Of the key history.
const (
	defaultHistory = 100
	maxHistory     = 10_000
)

func (c *conversion) convertLimits() {
	switch c.cronSpec.choice("concurrencyPolicy", "Allow", "Forbid", "Replace") {
	case "Forbid": // the controller starts the latest missed time as soon as no Job is active
		c.job.Overlap = job.OverlapQueue.String()
		c.job.QueueKeep = job.QueueKeepLatest.String()
	case "Replace":
		c.job.Overlap = job.OverlapReplace.String()
		c.job.Delivery = "at_least_once" // Kubernetes lets them overlap too, and a lease would shorten the grace
		c.note("Replace: the new pod waits until the old one has ended, unless its member is lost")
	}
	c.job.StartDeadline = seconds(c.cronSpec.count("startingDeadlineSeconds", 0))
	c.job.Deadline = seconds(c.jobSpec.count("activeDeadlineSeconds", 0))
	c.job.Timeout = seconds(c.podSpec.count("activeDeadlineSeconds", 0))

	// Lower limits only keep pods from piling up.
	successes := min(c.cronSpec.count("successfulJobsHistoryLimit", 3), maxHistory)
	failures := min(c.cronSpec.count("failedJobsHistoryLimit", 1), maxHistory)
	if successes+failures > defaultHistory {
		c.job.History = api.CountOrDefault(min(successes+failures, maxHistory))
	}
	if successes != 3 || failures != 1 || c.jobSpec.has("ttlSecondsAfterFinished") {
		c.note("history limits and ttlSecondsAfterFinished do not apply: a pod is removed when it has ended, "+
			"and the latest %d executions are kept", cmp.Or(int(c.job.History), defaultHistory))
	}
}

func seconds(n int) api.Duration { return api.Duration(time.Duration(n) * time.Second) }

func (c *conversion) isIndexed() bool {
	return c.jobSpec.choice("completionMode", "NonIndexed", "Indexed") == "Indexed"
}

// convertCompletions gives the job an item for each pod that must succeed.
func (c *conversion) convertCompletions() {
	parallelism := c.jobSpec.count("parallelism", 1)
	pods := c.jobSpec.count("completions", parallelism)
	if pods <= 1 {
		return
	}
	c.job.Each = &api.Each{Shards: pods}
	c.job.Parallel = api.Steps{api.Amount(strconv.Itoa(max(1, min(parallelism, pods))))}
	if !c.jobSpec.has("completions") {
		c.note("parallelism without completions: all %d pods must succeed, whereas Kubernetes needed one", pods)
	}
	tolerated := c.jobSpec.count("maxFailedIndexes", pods)
	if !c.jobSpec.has("backoffLimitPerIndex") {
		tolerated = 0
	}
	if tolerated < pods-1 {
		c.job.StopAfter = api.Threshold(strconv.Itoa(tolerated + 1))
		if parallelism > 1 {
			c.note("after too many failures, stop_after lets running pods finish, whereas Kubernetes stopped them")
		}
	}
}

const (
	defaultBackoffLimit = 6
	firstBackoff        = 10 * time.Second // of the Job controller and the kubelet, which both double it
	longestBackoff      = 10 * time.Minute // of the Job controller. The kubelet's is our default
	maxRetries          = 1000             // of the key retries
)

func (c *conversion) convertRetries() {
	retries := c.jobSpec.count("backoffLimitPerIndex", c.jobSpec.count("backoffLimit", defaultBackoffLimit))
	inPlace := c.podSpec.choice("restartPolicy", "Never", "OnFailure") == "OnFailure"
	perIndex := c.jobSpec.has("backoffLimitPerIndex")
	switch {
	case perIndex && c.jobSpec.has("backoffLimit"):
		c.note("backoffLimit is dropped: only backoffLimitPerIndex limits the retries")
	case !perIndex && retries > 0 && c.job.Each != nil:
		c.note("retries counts for each item, whereas all pods shared backoffLimit")
	}
	if retries == 0 {
		return
	}
	if retries > maxRetries {
		c.note("%d retries become %d, which is the maximum", retries, maxRetries)
	}
	c.job.Retries = min(retries, maxRetries)
	c.job.Retry = &api.Retry{Backoff: &api.Backoff{Initial: api.DurationOrDefault(firstBackoff)}}
	switch {
	case inPlace:
		c.note("restartPolicy OnFailure: each retry gets a new pod, with new emptyDir volumes and init containers")
	case retries >= defaultBackoffLimit: // earlier delays are below both limits
		c.job.Retry.Backoff.Max = api.DurationOrDefault(longestBackoff)
	}
}

// droppedPolicies are the fields of a Job that have no counterpart, except for the value that needs none.
var droppedPolicies = []struct {
	field    string
	harmless any
	effect   string
}{
	{"podFailurePolicy", nil, "every exit code but 0 is retried, and an eviction costs a retry too"},
	{"successPolicy", nil, "every item must succeed"},
	{"podReplacementPolicy", "Failed", "a retry waits until the pod before it has ended"},
	{"managedBy", "kubernetes.io/job-controller", "Orrery creates the pods itself"},
	{"scheduling", nil, "each pod is scheduled by itself"},
	{"selector", nil, "Orrery adopts no pods"},
	{"manualSelector", false, "Orrery labels its pods itself"},
}

func (c *conversion) notePolicies() {
	for _, p := range droppedPolicies {
		if c.jobSpec.has(p.field) && c.jobSpec.fields[p.field] != p.harmless {
			c.note("%s is dropped: %s", p.field, p.effect)
		}
	}
}
