package executioncmd

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// otherStates lists words that users may pass to --state although they are states of items, bookings or jobs, not of
// executions. Each row has the command that the error suggests instead.
var otherStates = []struct{ words, command string }{
	{"awaited away done not_started", "orrery execution items JOB --state STATE"},
	{"held", "orrery booking list JOB --held"},
	{"late missed paused stranded stuck approval unplaced found_no_member", "orrery job attention"},
	{"disabled untriggered never_ran", "orrery job list"},
}

// stateFlags has --state and its shorthands.
type stateFlags struct {
	words              string
	failed, unrepaired bool
}

func (s *stateFlags) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.words, "state", "",
		"filter by state, comma-separated: "+strings.Join(complete.ExecutionStates, ", ")+
			"; waiting is queued or backoff")
	f.BoolVar(&s.failed, "failed", false, "show only executions that failed or were lost")
	f.BoolVar(&s.unrepaired, "unrepaired", false, "show only failures whose work is still not done")
}

// states returns the states that the flags select, comma-separated, or "" for all. It expands words such as "waiting"
// into the API's states.
func (s *stateFlags) states() (string, error) {
	switch {
	case s.words != "" && (s.failed || s.unrepaired):
		return "", exit.Usagef("--state cannot be combined with --failed or --unrepaired")
	case s.unrepaired:
		return api.StateUnrepaired, nil
	case s.failed:
		return "failed,lost", nil
	}
	states := api.StatesOf(strings.Split(s.words, ",")...)
	for _, other := range otherStates {
		for word := range strings.FieldsSeq(other.words) {
			if slices.Contains(states, word) {
				return "", exit.Usagef("--state %s is not a state of executions: see %s", word, other.command)
			}
		}
	}
	return strings.Join(states, ","), nil
}
