package statuscmd

import (
	"regexp"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestTheJobsOfACauseAreBelowIt(t *testing.T) {
	const away = "member db1 does not answer"
	s := api.Status{
		Member: "a", Leader: "a", AllEntries: 2, AllProblems: 3, AllAttention: 2,
		Problems:      []string{away, "job dump found no member", "job bad failed"},
		ProblemsUnder: []string{"", "member:db1", ""},
		OtherProblems: []string{away},
		Findings:      []api.Finding{{ID: "member:db1", Text: away, Jobs: 1, Since: noon}},
		Attention: []api.Attention{
			{Job: "bad", Kind: "failed"},
			{Job: "dump", Kind: "unplaced", Under: "member:db1", Cure: api.Cure{Command: "orrery job export dump"}},
		},
	}
	var top strings.Builder
	for _, line := range (&topView{Overview: api.Overview{Status: s}}).lines(noon, 200, 0) {
		top.WriteString(line.text + "\n")
	}
	for text, want := range map[string]string{
		statusTable(s).Text(0): `2 things need attention\n {10}- member db1.*\n {12}- job dump.*\n {10}- job bad`,
		top.String():           `^2 things need attention\na has(?s:.*)\nmember:db1 +1 job .*\n  dump .*export dump\nbad `,
	} {
		if !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("no match for %s:\n%s", want, text)
		}
	}
}
