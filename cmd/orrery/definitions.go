//go:build !wasip1

package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// definitions holds the jobs and other definitions read from files, with their positions.
type definitions struct {
	jobs   []definition.Definition
	others []definition.Definition // calendars, pauses and resources
	empty  []string                // arguments that define no job, and blank files in folders

	skipped []string // files in folders that are not job definitions
}

// each returns all definitions, the jobs last.
func (all definitions) each() (each []*definition.Definition) {
	for _, list := range [][]definition.Definition{all.others, all.jobs} {
		for i := range list {
			each = append(each, &list[i])
		}
	}
	return each
}

// named returns the definitions other than jobs.
func (all definitions) named() (named []api.Named) {
	for _, d := range all.others {
		named = append(named, *d.Named)
	}
	return named
}

// label returns the kind and name with which messages about a definition begin.
func label(d *definition.Definition) string {
	return fmt.Sprintf("%s %q", d.Kind(), cmp.Or(d.Name(), "?"))
}

// maxDefinitions limits the size of one file, in bytes. It is enough for some hundred thousand
// jobs, the most that an agent accepts at once.
const maxDefinitions = 256 << 20

// readDefinitions reads jobs from files, from folders, and from stdin for "-". It stores each job's errors with the
// job, so that [validate] can report them all together.
func readDefinitions(stdin io.Reader, paths []string) (all definitions, err error) {
	if len(paths) == 0 {
		return all, usagef("--file is required: expected a file or folder of definitions, or - for stdin")
	}
	for _, path := range paths {
		before := len(all.jobs) + len(all.others) + len(all.empty)
		if err := all.read(stdin, path); err != nil {
			return all, err
		}
		if len(all.jobs)+len(all.others)+len(all.empty) == before {
			all.empty = append(all.empty, displayName(path))
		}
	}
	seen := map[string]string{}
	for _, d := range all.each() {
		if before, ok := seen[label(d)]; ok && d.Name() != "" {
			key := "name"
			if d.Named != nil {
				key = d.Kind()
			}
			d.Errors = append(d.Errors, orrery.Invalidf("%s: already defined in %s", key, before))
			continue
		}
		seen[label(d)] = d.Where
	}
	return all, nil
}

// read adds the jobs of a file or folder.
func (all *definitions) read(stdin io.Reader, path string) error {
	files, err := filesOf(path)
	if err != nil {
		return err
	}
	for _, file := range files {
		data, err := readAll(stdin, file, maxDefinitions)
		if err != nil {
			return err
		}
		found, err := definition.ParseFile(displayName(file), data)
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
				all.others = append(all.others, d)
			} else {
				all.jobs = append(all.jobs, d)
			}
		}
	}
	return nil
}

// printSkipped lists the files that were skipped.
func (all definitions) printSkipped(w io.Writer) {
	if len(all.skipped) > 0 {
		fmt.Fprintf(w, "skipped files that define no jobs: %s\n", strings.Join(all.skipped, ", "))
	}
}

// displayName returns the name of a file for messages.
func displayName(path string) string {
	if path == "-" {
		return "stdin"
	}
	return path
}

// filesOf returns the file, or all definition files below the folder.
func filesOf(path string) (files []string, err error) {
	if path == "-" {
		return []string{path}, nil
	}
	files, err = text.Files(path, ".yml", ".yaml", ".json")
	if err == nil && len(files) == 0 {
		err = fmt.Errorf("%s: contains no .yml, .yaml or .json file", path)
	}
	return files, err
}

// readAll reads at most limit bytes of text from a file, or from stdin for "-".
func readAll(stdin io.Reader, path string, limit int64) ([]byte, error) {
	if path == "-" {
		return text.Read(stdin, displayName(path), limit)
	}
	return text.ReadFile(path, limit)
}

// declaration returns the request to apply the definitions. With prune, it refuses files without jobs,
// because a failed command may have left them empty and pruning would then delete the cluster's jobs.
func (all definitions) declaration(scope string, prune, allowEmpty bool) (api.Declaration, error) {
	d := api.Declaration{
		Jobs:       []api.Job{},
		Named:      all.named(),
		Scope:      scope,
		Prune:      prune && scope == "",
		PruneScope: prune && scope != "",
	}
	if slices.ContainsFunc(all.each(), func(d *definition.Definition) bool { return d.Errors != nil }) {
		_, err := validate(all, orrery.ClusterConfig{})
		return d, err
	}
	if prune && !allowEmpty && (len(all.empty) > 0 || len(all.jobs) == 0) {
		return d, usagef("--prune: no job is defined in %s, so jobs of the cluster might be deleted by mistake: confirm with --allow-empty",
			cmp.Or(strings.Join(all.empty, ", "), "the files"))
	}
	for _, read := range all.jobs {
		d.Jobs = append(d.Jobs, read.Job)
	}
	return d, nil
}

// validate checks all definitions without a cluster, and returns the jobs, or all errors together. The calendars
// of the files replace those of cfg.
func validate(all definitions, cfg orrery.ClusterConfig) ([]orrery.Job, error) {
	var jobs []orrery.Job
	var problems []string
	cfg = api.WithNamed(cfg, all.named())
	for _, d := range all.each() {
		d.GuessPlugin(cfg)
		var mistakes []api.Mistake
		for _, err := range d.Problems(cfg) {
			mistakes = append(mistakes, d.Mistake(d.Name(), err))
		}
		slices.SortStableFunc(mistakes, func(a, b api.Mistake) int {
			return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
		})
		for _, m := range mistakes {
			problems = append(problems, fmt.Sprintf("%s: %s: %s", d.PositionOf(m), label(d), m.Message))
		}
		if d.Named == nil {
			job, _ := d.Job.ToDomain(cfg)
			jobs = append(jobs, job)
		}
	}
	if problems != nil {
		return nil, orrery.Invalidf("%s", strings.Join(problems, "\n"))
	}
	return jobs, nil
}

// withPositions adds file positions to a validation error from the agent, which has a line for each mistake.
func (all definitions) withPositions(err error) error {
	text, failed := strings.CutPrefix(fmt.Sprint(err), validationPhrase)
	if !failed {
		return err
	}
	defined := map[[2]string]*definition.Definition{}
	for _, d := range all.each() {
		defined[[2]string{d.Kind(), d.Name()}] = d
	}
	located := map[string]string{} // what replaces a line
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
	return orrery.Errorf(orrery.CodeOf(err), "%s", strings.Join(lines, "\n"))
}

// validationPhrase is how Dkron, and so every release, begins the error for invalid definitions.
const validationPhrase = "Job validation failed: "
