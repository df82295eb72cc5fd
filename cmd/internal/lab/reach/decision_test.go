package reach

import (
	"fmt"
	"slices"
	"testing"
	"testing/fstest"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

const sample = `package store

func (c *transaction) fire() {
	if err != nil {
		return
	}
	if late && c.Knob("fire-again") {
		return
	}
	if late &&
		!c.Knob("fire-again") {
		skip()
	} else {
		run()
	}
	switch kind {
	case a, b:
		run()
	case nothing:
	default:
		panic("store: unknown kind")
	}
}

var command = func() {
	if paused {
		return
	}
}
`

func TestWhatADecisionIs(t *testing.T) {
	file := &fstest.MapFile{Data: []byte(sample)}
	all, err := findDecisions(fstest.MapFS{"store/fire.go": file, "store/fire_test.go": file, "sim/run.go": file})
	var got []string
	for _, d := range all {
		got = append(got, fmt.Sprintf("%s %s %s", d.ID(), d.Function, d.Condition))
	}
	want := []string{
		`store/fire.go:10 fire if late && !c.Knob("fire-again")`,
		`store/fire.go:13 fire else of if late && !c.Knob("fire-again")`,
		`store/fire.go:17 fire case a, b`,
		`store/fire.go:26 command if paused`,
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, error %v; want %q", got, err, want)
	}
}
