package statuscmd

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

const escape = "\x1b]0;owned\a\x1b[2J" // a new title, and a cleared screen

var noon = time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)

// On any terminal, every list is shown and no line is too long.
func TestTopFitsTheTerminal(t *testing.T) {
	v := topView{
		Overview: api.Overview{
			Status: api.Status{
				Member:        "a",
				Leader:        "a",
				Members:       3,
				AllAttention:  21,
				OtherProblems: []string{"member b does not answer"},
				Problems:      []string{"member b does not answer", "job x failed 5m ago: exit code 3"},
			},
			At:      noon,
			Running: 70,
		},
	}
	for range 20 {
		v.Attention = append(v.Attention, api.Attention{
			Job:      "x",
			Kind:     "failed",
			Since:    noon,
			Cause:    "exit code 3",
			LastLine: escape + strings.Repeat("long ", 50),
		})
		v.running = append(v.running, api.Execution{JobName: "y", ID: "7", StartedAt: noon})
		v.Waits = append(v.Waits, api.Wait{Why: "no member has role=db", Count: 3})
		v.Next = append(v.Next, api.UpcomingStart{Job: "z", At: noon.Add(time.Hour)})
	}
	all := v.lines(noon.Add(time.Minute), 70, 24)
	var text strings.Builder
	for _, line := range all {
		if n := len([]rune(line.text)); n > 70 {
			t.Errorf("%d characters: %q", n, line.text)
		}
		text.WriteString(line.text + "\n")
	}
	for _, want := range []string{
		"22 things need attention", "- member b does not answer",
		"a has been leader for ", "ATTENTION", "WAITING", "RUNNING", "NEXT", "z ",
	} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("%q is missing", want)
		}
	}
	if len(all) > 24 || strings.ContainsAny(text.String(), "\x1b\a") || t.Failed() {
		t.Errorf("%d lines:\n%s", len(all), text.String())
	}
}

func TestTopLeavesOutOnlyTheProblemsThatItLists(t *testing.T) {
	v := topView{Overview: api.Overview{Status: api.Status{Member: "a"}}}
	v.ProblemOf(api.KindJob, "job f runs on both sides")
	v.AttentionProblem(api.KindJob, "job f failed")
	expect := func(want string) {
		t.Helper()
		var shown []string
		for _, line := range v.lines(noon, 200, 0) {
			if strings.HasPrefix(line.text, "- ") || strings.HasPrefix(line.text, "ATTENTION") {
				shown = append(shown, strings.Join(strings.Fields(line.text), " "))
			}
		}
		if got := strings.Join(shown, "\n"); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
	v.Attention = []api.Attention{{Job: "f", Kind: "failed", Stranded: []string{"g"}}}
	v.AllAttention = 9
	expect("- job f runs on both sides\nATTENTION FOR SINCE CAUSE CURE and 7 more")
}
