package main

import (
	"regexp"
	"strings"
	"testing"
)

func TestPairsListsFewerWithMoreScenarios(t *testing.T) {
	few, more := call(t, "", "pairs", "--seeds", "1", "--all"), call(t, "", "pairs", "--seeds", "6", "--all")
	total := regexp.MustCompile(`(?m)^6 runs reached [1-9]\d* of \d+ pairs, of \d+ states and \d+ events$`)
	if more.code != 0 || !total.MatchString(more.out) {
		t.Fatalf("exit code %d:\n%s", more.code, more.out)
	}
	if !strings.Contains(few.out, "waits: approval") || !strings.Contains(few.out, "edit timeout_ns") {
		t.Errorf("one scenario cannot have reached every pair:\n%s", few.out)
	}
	if strings.Count(more.out, ",") >= strings.Count(few.out, ",") {
		t.Errorf("six scenarios reach no more than one:\n%s", more.out)
	}
}
