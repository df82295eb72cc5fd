package reach

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// Tally counts in how many runs each decision was taken, over any number of searches.
type Tally struct {
	Runs      int     `json:"runs"`
	Decisions []Count `json:"decisions"` // by file and line

	byID map[string]*Count
}

// Count is a decision with the number of runs that took it.
type Count struct {
	Decision
	Runs int `json:"runs"`
}

// NewTally returns a tally without runs.
func NewTally(all []Decision) *Tally {
	t := &Tally{}
	for _, d := range all {
		t.Decisions = append(t.Decisions, Count{Decision: d})
	}
	t.index()
	return t
}

// ReadTally reads what [Tally.Save] wrote. The error for a missing file is [os.ErrNotExist].
func ReadTally(file string) (*Tally, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	t := &Tally{}
	err = json.Unmarshal(text, t)
	if err != nil || len(t.Decisions) == 0 {
		return nil, fmt.Errorf("%s: want a file that --decisions has written", file)
	}
	t.index()
	return t, nil
}

func (t *Tally) index() {
	t.byID = map[string]*Count{}
	for i := range t.Decisions {
		t.byID[t.Decisions[i].ID()] = &t.Decisions[i]
	}
}

// Counts reports whether the tally is of exactly these decisions. It is not once the sources have changed.
func (t *Tally) Counts(all []Decision) bool {
	return slices.EqualFunc(t.Decisions, all, func(c Count, d Decision) bool {
		return c.ID() == d.ID() && c.Condition == d.Condition
	})
}

// Add counts a run that took the decisions with these ids, which must be the tally's.
func (t *Tally) Add(ids []string) {
	t.Runs++
	for _, id := range ids {
		t.byID[id].Runs++
	}
}

// Reached returns how many decisions any run has taken.
func (t *Tally) Reached() (n int) {
	for _, c := range t.Decisions {
		n += min(c.Runs, 1)
	}
	return n
}

// Save replaces a file atomically, and creates its folder.
func (t *Tally) Save(file string) error {
	text, err := json.Marshal(t)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(file+".new", append(text, '\n'), 0o644); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}
