package compat

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

var transcripts = flag.String("transcripts", "", "write the whole output of each side into this folder")

// TestScriptGivesTheResultsOfARelease_upgrade runs the steps that the release has, on three clusters at once.
func TestScriptGivesTheResultsOfARelease_upgrade(t *testing.T) {
	t.Parallel()
	r, former, today := programs(t)
	all := readScript(t)
	steps := slices.DeleteFunc(slices.Clone(all), func(s *step) bool { return s.since > rank(r.name) })
	longtest.Avoid(t, "@daily", 3*time.Minute) // runs are counted by date

	var old, now, mixed []result
	var sides sync.WaitGroup
	play := func(name, server, client string, steps []*step, results *[]result) {
		s := newSide(t, server, client, steps)
		sides.Go(func() { *results = s.play(t, r.name+"-"+name, steps, client == today) })
	}
	play("release", former, former, steps, &old)
	play("today", today, today, steps, &now)
	play("mixed", today, former, steps, &mixed)
	if rank(r.name)+1 == rank("next") && len(all) > len(steps) {
		play("next", today, today, all, new([]result)) // no release has these steps, but they must work
	}
	sides.Wait()
	if min(len(old), len(now), len(mixed)) < len(steps) {
		return // play has said why
	}

	var findings []finding
	for i, s := range steps {
		for _, difference := range compare(old[i], now[i]) {
			findings = append(findings, finding{"today's build", s.name, difference})
		}
		for _, difference := range compare(old[i], mixed[i]) {
			findings = append(findings, finding{"the release's command line with today's server", s.name, difference})
		}
	}
	list := slices.DeleteFunc(readList(t), func(e excuse) bool { return !e.isAboutScript() })
	for _, complaint := range review(list, r.name, findings) {
		t.Error(complaint)
	}
}

// saveTranscript writes the output of a side, if the flag -transcripts asks for it.
func saveTranscript(t *testing.T, name string, transcript *strings.Builder) {
	if *transcripts == "" {
		return
	}
	err := os.WriteFile(filepath.Join(*transcripts, name+".txt"), []byte(transcript.String()), 0o644)
	if err != nil {
		t.Error(err)
	}
}

// play returns the masked results of the steps, or nil if one did not end. With strict, each step must succeed or fail
// as the script says: one that fails everywhere by mistake would compare nothing.
func (s *side) play(t *testing.T, name string, steps []*step, strict bool) (results []result) {
	var transcript strings.Builder
	defer saveTranscript(t, name, &transcript)
	for _, st := range steps {
		began := time.Now()
		o, err := s.run(t.Context(), st)
		if err != nil {
			t.Errorf("script.txt:%d: on the side %s: %v\n%s", st.line, name, err, s.cluster.Tail(5))
			return nil
		}
		fmt.Fprintf(&transcript, "=== %s (%.1f s)\n%.4000s\n", st.name, time.Since(began).Seconds(), o.said)
		if strict && o.failed != st.fails {
			t.Errorf("script.txt:%d: %s: failed is %t, want %t: %.300s", st.line, st.text, o.failed, st.fails, o.said)
		}
		s.to = time.Now().Add(time.Second) // times are rounded
		results = append(results, st.masks.apply(o.result, s.circumstances))
	}
	return results
}
