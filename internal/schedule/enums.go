package schedule

import "github.com/orrery-scheduler/orrery/internal/check"

// MisfireNames names the values of Misfire.
var MisfireNames = check.Enum[Misfire]{Field: "misfire", Names: []string{"once", "skip", "all"}}

func (w Misfire) String() string { return MisfireNames.Text(w) }

func (w Misfire) MarshalText() ([]byte, error) { return MisfireNames.Marshal(w) }

func (w *Misfire) UnmarshalText(b []byte) error { return MisfireNames.Unmarshal(w, b) }

var insteadNames = check.Enum[Instead]{Field: "days.instead", Names: []string{"skip", "next", "previous"}}

func (w Instead) String() string { return insteadNames.Text(w) }

func (w Instead) MarshalText() ([]byte, error) { return insteadNames.Marshal(w) }

func (w *Instead) UnmarshalText(b []byte) error { return insteadNames.Unmarshal(w, b) }

// ForDateNames names the values of ForDate.
var ForDateNames = check.Enum[ForDate]{Field: "for_date", Names: []string{"same", "previous", "next"}}

func (w ForDate) String() string { return ForDateNames.Text(w) }

func (w ForDate) MarshalText() ([]byte, error) { return ForDateNames.Marshal(w) }

func (w *ForDate) UnmarshalText(b []byte) error { return ForDateNames.Unmarshal(w, b) }

var compatNames = check.Enum[Compat]{Field: "compat", Names: []string{"default", "none", "dkron"}}

func (w Compat) String() string { return compatNames.Text(w) }

func (w Compat) MarshalText() ([]byte, error) { return compatNames.Marshal(w) }

func (w *Compat) UnmarshalText(b []byte) error { return compatNames.Unmarshal(w, b) }
