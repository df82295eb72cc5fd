package explain

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestMarksBecomePieces(t *testing.T) {
	at := time.Date(2027, 1, 31, 3, 30, 0, 5, time.FixedZone("", 3600))
	for name, c := range map[string]struct{ marked, text, sentences string }{
		"nothing": {"", "", `null`},
		"an instant and an execution": {
			"It waits for " + formatExecution(7) + ". " + formatTime(at) + " is next.",
			"It waits for execution 7. 2027-01-31 02:30:00Z is next.",
			`[[{"text":"It waits for "},{"text":"execution 7","execution":"7"},{"text":"."}],` +
				`[{"text":"2027-01-31 02:30:00Z","at":"2027-01-31T02:30:00Z"},{"text":" is next."}]]`,
		},
		"the only attempt": {
			attemptCount{1, 1}.format("Attempt", "It") + " ran" + attemptCount{1, 1}.format(", attempt", ""),
			"Attempt 1 of 1 ran, attempt 1 of 1",
			`[[{"text":"Attempt 1 of 1","short":"It"},{"text":" ran"},{"text":", attempt 1 of 1","short":""}]]`,
		},
		"the first of twelve": {
			attemptCount{1, 12}.format("Attempt", "It"), "Attempt 1 of 12", `[[{"text":"Attempt 1 of 12"}]]`,
		},
		"a user's words stay text": {
			"Failed: execution 7 " + markEdge + "$1. a. No more.",
			"Failed: execution 7 " + markEdge + "$1. a. No more.",
			`[[{"text":"Failed: execution 7 ` + markEdge + `$1. a."}],[{"text":"No more."}]]`,
		},
	} {
		w := finish(api.Why{Text: c.marked})
		sentences, err := json.Marshal(w.Sentences)
		if err != nil || w.Text != c.text || string(sentences) != c.sentences {
			t.Errorf("%s: %q in %s, %v\nwant %q in %s", name, w.Text, sentences, err, c.text, c.sentences)
		}
	}
}
