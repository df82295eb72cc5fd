package task

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ErrNoItems means that an attempt needs the file $ORRERY_ITEMS, and that the file would lack something. Another
// attempt would not help.
var ErrNoItems = errors.New("$" + job.ItemsVariable + " is not available")

// Items is the file $ORRERY_ITEMS of an attempt. It is written whole or not at all, so that no job takes a part of a
// list for all of it. The zero value is that of an attempt without the variable.
type Items struct {
	Offered bool   // a parent has fanned out, so the variable is set
	Whole   bool   // otherwise the variable names a missing file
	Lines   []byte // JSON Lines, by parent and index

	needed bool
}

// NeedsItems reports whether an attempt must not run without the file: a parent has fanned out, and the options
// mention the variable.
func NeedsItems(run *orrerypb.RunAttempt) bool {
	return followsFanOut(run) && job.NamesItemsFile(run.GetExecutorConfig())
}

func followsFanOut(run *orrerypb.RunAttempt) bool {
	return slices.ContainsFunc(run.GetParents(), (*orrerypb.Parent).GetFannedOut)
}

// ItemsOf returns the file of an attempt. The error wraps [ErrNoItems].
func ItemsOf(run *orrerypb.RunAttempt) (Items, error) {
	if !followsFanOut(run) {
		return Items{}, nil
	}
	lines, err := itemLines(run.GetParents())
	needed := NeedsItems(run)
	if err != nil && needed {
		return Items{}, fmt.Errorf("%w: %w", ErrNoItems, err)
	}
	return Items{Offered: true, Whole: err == nil, Lines: lines, needed: needed}, nil
}

// Write calls write if there is a file to write. It returns a failure only if the attempt needs the file. Any other
// attempt still runs, with a note in its output.
func (i Items) Write(out *Output, write func(lines []byte) error) error {
	if !i.Whole {
		return nil
	}
	err := write(i.Lines)
	if err != nil && !i.needed {
		out.Note(fmt.Sprintf("%v: %v", ErrNoItems, err))
		return nil
	}
	return err
}

// WithoutTables returns an attempt without the tables of its parents, which may take megabytes and are only needed to
// start it. It does not change run.
func WithoutTables(run *orrerypb.RunAttempt) *orrerypb.RunAttempt {
	if !followsFanOut(run) {
		return run
	}
	run = proto.CloneOf(run)
	for _, parent := range run.Parents {
		parent.Table = nil
	}
	return run
}

// itemLine is a line of the file. Scripts may rely on the order of the fields.
type itemLine struct {
	Job      string            `json:"job"`
	Index    uint32            `json:"index"`
	Item     string            `json:"item"`
	Outcome  items.State       `json:"outcome"`
	ExitCode *int64            `json:"exit_code"` // nil: it had no attempt
	Member   string            `json:"member"`
	Results  map[string]string `json:"results"`
}

func itemLines(parents []*orrerypb.Parent) ([]byte, error) {
	var lines bytes.Buffer
	encoder := json.NewEncoder(&lines)
	encoder.SetEscapeHTML(false)
	for _, parent := range parents {
		if problem := parent.GetTableProblem(); problem != "" {
			return nil, errors.New(problem)
		}
		for _, row := range parent.GetTable().GetRows() {
			if row.GetResultsCut() {
				return nil, fmt.Errorf("there was no room for the results of item %d of %s", row.Index, parent.GetJob())
			}
			_ = encoder.Encode(lineOf(parent.GetJob(), row)) // strings and numbers never fail
		}
	}
	return lines.Bytes(), nil
}

func lineOf(parent string, row *orrerypb.ItemRow) itemLine {
	line := itemLine{
		Job:     parent,
		Index:   row.Index,
		Item:    row.Text,
		Outcome: items.State(row.State),
		Member:  row.Member,
		Results: map[string]string{},
	}
	maps.Copy(line.Results, row.Results.GetPlain())
	switch line.Outcome {
	case items.Done:
		line.Outcome = items.Succeeded
	case items.Awaited, items.Away:
		line.Outcome = items.NotStarted
	}
	if row.Member != "" {
		line.ExitCode = &row.ExitCode
	}
	return line
}
