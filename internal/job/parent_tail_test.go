package job

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func TestEarlierRulesTakeAsMuchOutputAsFits(t *testing.T) {
	report := Job{Rules: schedule.Rules7, Params: Params{"a": {From: "long.output"}, "b": {From: "short.output"}, "c": {}}}
	given := Given{Values: map[string]string{"c": "Monday"}}
	parents := ParentsFor(&report, []Parent{
		{Job: "long", Output: []byte(strings.Repeat("é", 2044) + "bad file"), Cut: true, MayShorten: true},
		{Job: "short", Output: []byte("fine"), MayShorten: true},
	})
	values, err := report.Params.Resolve(given, Given{}, parents)
	if err != nil {
		t.Fatal(err)
	}
	if a := values[0].Text; len(a) != 4082 || !strings.HasSuffix(a, "bad file") || !utf8.ValidString(a) {
		t.Errorf("the long output has %d bytes: %.20q", len(a), a)
	}
	if values[1].Text != "fine" || values[2].Text != "Monday" {
		t.Errorf("the others are %+v", values[1:])
	}
	parents[0].MayShorten = false
	if _, err := report.Params.Resolve(given, Given{}, parents); err == nil {
		t.Error("the log of an earlier release would have another effect")
	}
}
