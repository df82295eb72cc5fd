package execution

import "github.com/orrery-scheduler/orrery/internal/check"

var causeNames = check.Enum[CauseKind]{
	Field: "cause",
	Names: []string{"scheduled", "catch_up", "manual", "chain", "backfill", "boot", "booking", "repair", "ping"},
}

func (w CauseKind) String() string { return causeNames.Text(w) }

func (w CauseKind) MarshalText() ([]byte, error) { return causeNames.Marshal(w) }

func (w *CauseKind) UnmarshalText(b []byte) error { return causeNames.Unmarshal(w, b) }

var outcomeNames = check.Enum[Outcome]{
	Field: "outcome",
	Names: []string{"none", "succeeded", "failed", "lost", "cancelled", "skipped"},
}

func (w Outcome) String() string { return outcomeNames.Text(w) }

func (w Outcome) MarshalText() ([]byte, error) { return outcomeNames.Marshal(w) }

func (w *Outcome) UnmarshalText(b []byte) error { return outcomeNames.Unmarshal(w, b) }

var stateNames = check.Enum[State]{
	Field: "state",
	Names: []string{"queued", "running", "backoff", "cancelling", "closed"},
}

func (w State) String() string { return stateNames.Text(w) }

func (w State) MarshalText() ([]byte, error) { return stateNames.Marshal(w) }

func (w *State) UnmarshalText(b []byte) error { return stateNames.Unmarshal(w, b) }
