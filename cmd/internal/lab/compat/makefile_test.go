package compat

import (
	"strings"
	"testing"
)

const root = "../../../../"

func TestMakefileHasEveryRelease_golden(t *testing.T) {
	want := "\nRELEASES ="
	for _, r := range releases[:rank("next")] {
		want += " " + r.commit
	}
	if !strings.Contains(read(t, root+"Makefile"), want+"\n") {
		t.Errorf("the Makefile and the table of releases differ: want the line%s", want)
	}
}
