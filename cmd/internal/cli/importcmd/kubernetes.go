package importcmd

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/cronjob"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// cronJobFields lists the fields of a job that a Kubernetes CronJob can express. See [conversion.ownedFields].
var cronJobFields = strings.Fields(`schedule timezone dst disabled overlap queue_keep misfire_window start_deadline
	delivery deadline timeout retries retry each parallel stop_after executor executor_config.pod executor_config.ends_with`)

// cronJobImport holds the flags and the intermediate results of `job import kubernetes`.
type cronJobImport struct {
	namespaceTag string // the name of the tag by which a job chooses the namespace of its pods

	zone   string
	tags   map[string]string
	prefix string

	conversion
	sources []cronJobSource
	active  map[string][]string // by namespace, the CronJobs that were converted and are not suspended
	moving  []string            // the names of the jobs that replace the active CronJobs
}

type cronJobSource struct {
	cronjob.Manifest
	file string
}

func kubernetesCommand(namespaceTag string) *cobra.Command {
	i := &cronJobImport{
		namespaceTag: namespaceTag,
		conversion:   conversion{apply: applyAll, ownedFields: cronJobFields},
		active:       map[string][]string{},
	}
	cmd := withImport(&cobra.Command{
		Use:   "kubernetes FILE…",
		Short: "Convert Kubernetes CronJobs to jobs that run as pods",
		Long: "Convert CronJobs to jobs with the executor kubernetes. FILE has manifests in YAML or JSON, and can be a\n" +
			"folder, or - for stdin. Definitions go to stdout. Differences go to stderr, followed by the commands\n" +
			"that suspend the CronJobs. The import itself does not contact Kubernetes.",
		Example: "  kubectl get cronjobs -n jobs -o yaml | orrery job import kubernetes - > jobs.yml\n" +
			"  orrery job import kubernetes manifests/ --prefix shop- > jobs.yml",
		Args: command.CheckArgs(cobra.MinimumNArgs(1)),
	}, func(cmd *cobra.Command, paths []string) (*conversion, error) {
		if _, err := schedule.Parse(schedule.Spec{Zone: i.zone}); err != nil {
			return nil, exit.Usagef("--timezone %q: expected an IANA name such as Europe/Berlin", i.zone)
		}
		if err := i.read(cmd.InOrStdin(), paths); err != nil {
			return nil, err
		}
		i.convert()
		i.replace = i.replaceJob
		i.nextSteps = i.switchSteps
		return &i.conversion, nil
	})
	f := cmd.Flags()
	f.StringVar(&i.zone, "timezone", "", "time zone of CronJobs that name none (default: UTC)")
	addTagFlag(cmd, &i.tags)
	f.StringVar(&i.prefix, "prefix", "", "prefix for job names, such as shop-")
	return cmd
}

// read finds the CronJobs in files and folders.
func (i *cronJobImport) read(stdin io.Reader, paths []string) error {
	var others []string
	for _, path := range paths {
		files, err := filearg.Expand(path)
		if err != nil {
			return err
		}
		for _, file := range files {
			found, err := readManifests(stdin, file)
			if err != nil && file == path {
				return err
			}
			if err != nil {
				i.skipFile(err)
			}
			if found.Doubt != nil {
				i.note("%v (it is read as kubectl reads it)", text.In(filearg.Name(file), found.Doubt))
			}
			for _, m := range found.CronJobs {
				i.sources = append(i.sources, cronJobSource{m, filearg.Name(file)})
			}
			others = append(others, found.Others...)
		}
	}
	if len(others) > 0 {
		i.note("skipped the objects that are not batch/v1 CronJobs: %s", joinFirst(distinct(others)))
	}
	return nil
}

func readManifests(stdin io.Reader, file string) (cronjob.File, error) {
	data, err := filearg.ReadText(stdin, file, definitions.MaxFileSize)
	if err != nil {
		return cronjob.File{}, err
	}
	found, err := cronjob.Read(data)
	return found, text.In(filearg.Name(file), err)
}

// convert converts each CronJob to a job. A note that applies to several jobs is added once, with all their names.
func (i *cronJobImport) convert() {
	var notes []string
	noted := map[string][]string{} // for each note, the jobs that it applies to
	origins := map[string]string{} // for each job, the file that it came from
	for n, target := range i.targets() {
		source := i.sources[n]
		result, err := source.Convert(target)
		if other, taken := origins[target.Name]; taken && err == nil {
			result.Notes = nil
			err = fmt.Errorf("%s already defines the job %s: import it separately, with --prefix", other, target.Name)
		}
		for _, note := range result.Notes {
			if noted[note] == nil {
				notes = append(notes, note)
			}
			noted[note] = append(noted[note], target.Name)
		}
		if err != nil {
			i.note("%s: CronJob %q is skipped: %v", source.file, path.Join(source.Namespace, source.Name), err)
			i.skipped++
			continue
		}
		origins[target.Name] = source.file
		api.Origin{Source: path.Join("cronjob", source.Namespace, source.Name), Tags: api.JoinTags(i.tags)}.SetIn(&result.Job)
		i.jobs = append(i.jobs, result.Job)
		if !result.Suspended && !result.Job.Disabled {
			i.active[source.Namespace] = append(i.active[source.Namespace], source.Name)
			i.moving = append(i.moving, target.Name)
		}
	}
	for _, note := range notes {
		i.note("%s: %s", strings.Join(noted[note], ", "), note)
	}
	if len(i.jobs) > 0 {
		i.note("a pod that cannot start fails after start_timeout, whereas Kubernetes kept waiting")
		i.noteNamespaces()
	}
}

// targets chooses the job's name and tags for each CronJob. If CronJobs in several namespaces share a name, the names
// of their jobs include the namespace.
func (i *cronJobImport) targets() (all []cronjob.Target) {
	namespaces := map[string][]string{} // for each name of a CronJob, the namespaces in which it occurs
	for _, source := range i.sources {
		if !slices.Contains(namespaces[source.Name], source.Namespace) {
			namespaces[source.Name] = append(namespaces[source.Name], source.Namespace)
		}
	}
	for _, source := range i.sources {
		target := cronjob.Target{Name: i.prefix + source.Name, Tags: i.tagsOf(source), Zone: i.zone, Now: time.Now()}
		if len(namespaces[source.Name]) > 1 && source.Namespace != "" {
			target.Name = i.prefix + source.Namespace + "-" + source.Name
			i.note("%s/%s becomes %s: another namespace has that name too", source.Namespace, source.Name, target.Name)
		}
		all = append(all, target)
	}
	return all
}

// tagsOf returns the tags for a CronJob's job: the values of --tag, and a tag that keeps the pods in the CronJob's
// namespace, unless --tag chooses a namespace.
func (i *cronJobImport) tagsOf(source cronJobSource) map[string]string {
	if source.Namespace == "" || i.namespaceOf(i.tags) != "" {
		return i.tags
	}
	// The suffix ":1" asks for one member. Without it, a cluster with dkron-placement would start a pod on each
	// matching member.
	tags := map[string]string{i.namespaceTag: source.Namespace + ":1"}
	maps.Copy(tags, i.tags)
	return tags
}

// namespaceOf returns the namespace that a job's tags ask for, or "".
func (i *cronJobImport) namespaceOf(tags map[string]string) string {
	namespace, _, _ := strings.Cut(tags[i.namespaceTag], ":")
	return namespace
}

// replaceJob prepares an imported job to replace the stored job of the same name, and refuses if the two are for
// different namespaces. Without --tag, the stored tags are kept, because placement may depend on them: a remote worker
// gets only jobs that name one of its tags.
func (i *cronJobImport) replaceJob(job, stored *api.Job) error {
	wanted, former := i.namespaceOf(job.Tags), i.namespaceOf(stored.Tags)
	if wanted != "" && former != "" && wanted != former {
		return fmt.Errorf("nothing is applied: job %s exists for namespace %s, not %s: "+
			"import with --prefix %[3]s-, or change the job's tag %s if it has moved",
			job.Name, former, wanted, i.namespaceTag)
	}
	origin, formerOrigin := api.OriginOf(job.Metadata), api.OriginOf(stored.Metadata)
	if stored.Executor == option.ExecutorKubernetes && formerOrigin.Source != "" { // its namespace has just been checked
		origin.Source = formerOrigin.Source
		origin.Tags = cmp.Or(origin.Tags, formerOrigin.Tags)
		origin.SetIn(job)
	}
	if wanted != "" && i.tags == nil {
		job.Tags = maps.Clone(job.Tags)
		maps.Copy(job.Tags, stored.Tags)
	}
	return nil
}

func (i *cronJobImport) noteNamespaces() {
	var namespaces, withoutNamespace []string
	for _, job := range i.jobs {
		namespace := i.namespaceOf(job.Tags)
		if namespace == "" {
			withoutNamespace = append(withoutNamespace, job.Name)
		} else {
			namespaces = append(namespaces, namespace)
		}
	}
	if len(withoutNamespace) > 0 {
		i.note("%s: no namespace is set, so the pod may start in any member's namespace: add --tag %s=NAME:1",
			joinFirst(withoutNamespace), i.namespaceTag)
	}
	if len(namespaces) > 0 {
		i.note("each job needs a member whose kubernetes-namespace is the job's namespace: %s",
			joinFirst(distinct(namespaces)))
	}
}

// switchSteps returns the instructions for switching from the CronJobs to the imported jobs.
//
// Their order matters. The jobs are created before the CronJobs are suspended, so no due time is dropped if a step
// fails. CronJobs are due only on the full minute, so nothing runs twice if both steps fall within one minute. A pause
// holds the new jobs back until the pods that the CronJobs have started are finished.
func (i *cronJobImport) switchSteps(applied bool) []string {
	if len(i.moving) == 0 {
		return nil
	}
	const patch = `{"spec":{"suspend":true},"metadata":{"annotations":{"` + cronjob.MovedAnnotation + `":"true"}}}`
	var suspend, show []string
	for _, namespace := range slices.Sorted(maps.Keys(i.active)) {
		which := strings.Join(i.active[namespace], " ")
		if namespace != "" {
			which += " -n " + namespace
		}
		suspend = append(suspend, "  kubectl patch cronjob "+which+" -p '"+patch+"'")
		show = append(show, "  kubectl get cronjob "+which)
	}
	if applied {
		return append([]string{"", "Suspend the CronJobs now, or their next due times run twice:"}, suspend...)
	}
	const pause = "cronjobs"
	return []string{
		"",
		"To switch, save the definitions as jobs.yml. Then run this early in a minute, so that nothing is due meanwhile:",
		"  orrery pause set " + pause + " --for 24h --jobs " + strings.Join(i.moving, ",") + " &&",
		"  orrery job apply -f jobs.yml &&",
		strings.Join(suspend, " &&\n"),
		"The first command warns that no enabled job matches. That is expected: the second creates the jobs.",
		"Wait until ACTIVE is 0:",
		strings.Join(show, "\n"),
		"Then resume the jobs, and run the due times that were missed during the pause:",
		"  orrery resume " + pause + " --missed all",
	}
}
