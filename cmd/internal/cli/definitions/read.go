package definitions

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// Set holds the definitions that were read from files, each with its position in its file.
type Set struct {
	Jobs   []definition.Definition
	Others []definition.Definition // calendars, pauses, resources and scopes
	empty  []string                // the paths given that define nothing, and blank files in folders

	skipped []string // files in folders that are not job definitions
}

// each returns all definitions, the jobs last.
func (all Set) each() (each []*definition.Definition) {
	for _, list := range [][]definition.Definition{all.Others, all.Jobs} {
		for i := range list {
			each = append(each, &list[i])
		}
	}
	return each
}

// Named returns the definitions other than jobs, in the form that the API takes.
func (all Set) Named() (named []api.Named) {
	for _, d := range all.Others {
		named = append(named, *d.Named)
	}
	return named
}

// label returns how messages name a definition, such as `job "backup"`.
func label(d *definition.Definition) string {
	return fmt.Sprintf("%s %q", d.Kind(), cmp.Or(d.Name(), "?"))
}

// MaxFileSize limits one file of definitions, in bytes. It is enough for a few hundred thousand jobs, the most that an
// agent accepts at once.
const MaxFileSize = 256 << 20

// Read reads the definitions in paths, each of which is a file, a folder, or "-" for stdin. It fails if there is no
// path or a file cannot be read or parsed. A mistake within a definition, including a duplicate name, is stored with
// that definition instead, so that [Validate] can report all mistakes together.
func Read(stdin io.Reader, paths []string) (all Set, err error) {
	if len(paths) == 0 {
		return all, exit.Usagef("--file is required: expected a file or folder of definitions, or - for stdin")
	}
	for _, path := range paths {
		before := len(all.Jobs) + len(all.Others) + len(all.empty)
		if err := all.read(stdin, path); err != nil {
			return all, err
		}
		if len(all.Jobs)+len(all.Others)+len(all.empty) == before {
			all.empty = append(all.empty, filearg.Name(path))
		}
	}
	seen := map[string]string{}
	for _, d := range all.each() {
		if before, ok := seen[label(d)]; ok && d.Name() != "" {
			key := "name"
			if d.Named != nil {
				key = d.Kind()
			}
			d.Errors = append(d.Errors, check.Invalidf("%s: already defined in %s", key, before))
			continue
		}
		seen[label(d)] = d.Where
	}
	return all, nil
}

// read adds the definitions in a file or folder. Within a folder, it skips the files that are evidently about something
// else.
func (all *Set) read(stdin io.Reader, path string) error {
	files, err := filearg.Expand(path)
	if err != nil {
		return err
	}
	for _, file := range files {
		data, err := filearg.ReadText(stdin, file, MaxFileSize)
		if err != nil {
			return err
		}
		found, err := definition.ParseFile(filearg.Name(file), data)
		if file != path && err != nil && !definition.LooksLikeJobs(found, data) {
			all.skipped = append(all.skipped, file)
			continue
		}
		if found == nil && err != nil {
			return err
		}
		if file != path && strings.TrimSpace(string(data)) == "" {
			all.empty = append(all.empty, file)
		}
		for _, d := range found {
			if d.Named != nil {
				all.Others = append(all.Others, d)
			} else {
				all.Jobs = append(all.Jobs, d)
			}
		}
	}
	return nil
}

// PrintSkipped names the files in folders that were skipped because they hold no definitions, if there are any.
func (all Set) PrintSkipped(w io.Writer) {
	if len(all.skipped) > 0 {
		fmt.Fprintf(w, "skipped files that define no jobs: %s\n", strings.Join(all.skipped, ", "))
	}
}

// declaration returns the request that applies the definitions. With prune, the request also deletes the jobs that the
// files do not define. Empty files are then refused unless allowEmpty is set: a failed `generate > jobs.yml` must not
// delete the cluster's jobs.
func (all Set) declaration(scope string, prune, allowEmpty bool) (api.Declaration, error) {
	d := api.Declaration{
		Jobs:       []api.Job{},
		Named:      all.Named(),
		Scope:      scope,
		Prune:      prune && scope == "",
		PruneScope: prune && scope != "",
	}
	if slices.ContainsFunc(all.each(), func(d *definition.Definition) bool { return d.Errors != nil }) {
		_, err := Validate(all, job.ClusterConfig{})
		return d, err
	}
	if prune && !allowEmpty && (len(all.empty) > 0 || len(all.Jobs) == 0) {
		return d, exit.Usagef("--prune: no job is defined in %s, so jobs of the cluster might be deleted by mistake: confirm with --allow-empty",
			cmp.Or(strings.Join(all.empty, ", "), "the files"))
	}
	for _, read := range all.Jobs {
		d.Jobs = append(d.Jobs, read.Job)
	}
	return d, nil
}

// Validate checks the definitions without a cluster, as if the cluster had the settings cfg. Calendars in the files
// replace calendars of the same name in cfg. It returns the jobs in the order of all.Jobs, or one error with the code
// Invalid and a line for each mistake.
func Validate(all Set, cfg job.ClusterConfig) ([]job.Job, error) {
	var jobs []job.Job
	var problems []string
	cfg = api.WithNamed(cfg, all.Named())
	needs := all.needs()
	for _, d := range all.each() {
		var mistakes []api.Mistake
		errs := d.Problems(cfg)
		if d.Named == nil {
			j, _ := d.Job.ToDomain(cfg)
			jobs = append(jobs, j)
			if err := j.CheckSources(job.Job{}, needs); err != nil {
				errs = append(errs, err)
			}
		}
		for _, err := range errs {
			mistakes = append(mistakes, d.Mistake(d.Name(), err))
		}
		slices.SortStableFunc(mistakes, func(a, b api.Mistake) int {
			return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
		})
		for _, m := range mistakes {
			problems = append(problems, fmt.Sprintf("%s: %s: %s", d.PositionOf(m), label(d), m.Message))
		}
	}
	if problems != nil {
		return nil, check.Invalidf("%s", strings.Join(problems, "\n"))
	}
	return jobs, nil
}

// needs returns a function that names the jobs after which a job of the set runs.
func (all Set) needs() func(job string) []string {
	byName := map[string][]string{}
	for _, d := range all.Jobs {
		if d.Job.ParentJob != "" {
			byName[d.Job.Name] = []string{d.Job.ParentJob}
		}
		for _, need := range d.Job.Needs {
			byName[d.Job.Name] = append(byName[d.Job.Name], need.Job)
		}
	}
	return func(job string) []string { return byName[job] }
}

// WithPositions rewrites a member's validation error, which has a line for each mistake, so that the lines begin with
// their positions in the files. It returns other errors, and nil, unchanged.
func (all Set) WithPositions(err error) error {
	text, failed := strings.CutPrefix(fmt.Sprint(err), validationPhrase)
	if !failed {
		return err
	}
	defined := map[[2]string]*definition.Definition{}
	for _, d := range all.each() {
		defined[[2]string{d.Kind(), d.Name()}] = d
	}
	located := map[string]string{} // maps a line of the error to the same line with its position
	for _, m := range client.Mistakes(err) {
		if d := defined[[2]string{cmp.Or(m.Kind, api.KindJob), m.Job}]; d != nil {
			position := d.Locate(errors.New(m.Message))
			located[label(d)+": "+m.Message] = position + ": " + label(d) + ": " + d.Reword(m.Message).Message
		}
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = cmp.Or(located[line], line)
	}
	return check.Errorf(check.CodeOf(err), "%s", strings.Join(lines, "\n"))
}

// validationPhrase begins the API's error for invalid definitions. The wording is Dkron's, and all releases of Orrery
// keep it.
const validationPhrase = "Job validation failed: "
