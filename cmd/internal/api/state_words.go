package api

import "strings"

// Words that select executions like a state, although no execution has them as its State.
const (
	StateWaiting    = "waiting"    // for its first attempt, or for the next
	StateUnrepaired = "unrepaired" // it has failed or was lost, and its work is still not done
)

// stateWords maps what pages and tables display to the states of the API.
var stateWords = map[string][]string{
	StateWaiting:      {"queued", "backoff"},
	"retries_soon":    {"backoff"},
	"retrying":        {"backoff"},
	"being_cancelled": {"cancelling"},
	"canceled":        {"cancelled"},
	"success":         {"succeeded"},
	"marked_as_done":  {"done"}, // of an item
}

var toUnderscores = strings.NewReplacer(" ", "_", "-", "_")

// StatesOf translates words such as "retries soon" into states. It keeps unknown ones, in the form not_started.
func StatesOf(words ...string) (states []string) {
	for _, word := range words {
		word = toUnderscores.Replace(strings.ToLower(strings.TrimSpace(word)))
		if known := stateWords[word]; known != nil {
			states = append(states, known...)
		} else {
			states = append(states, word)
		}
	}
	return states
}
