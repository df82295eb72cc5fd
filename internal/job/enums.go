package job

import "github.com/orrery-scheduler/orrery/internal/check"

var overlapNames = check.Enum[Overlap]{
	Field:   "overlap",
	Names:   []string{"allow", "skip", "queue", "replace"},
	Aliases: map[string]Overlap{"forbid": OverlapSkip},
}

func (w Overlap) String() string { return overlapNames.Text(w) }

func (w Overlap) MarshalText() ([]byte, error) { return overlapNames.Marshal(w) }

func (w *Overlap) UnmarshalText(b []byte) error { return overlapNames.Unmarshal(w, b) }

var queueKeepNames = check.Enum[QueueKeep]{Field: "queue_keep", Names: []string{"first", "latest"}}

func (w QueueKeep) String() string { return queueKeepNames.Text(w) }

func (w QueueKeep) MarshalText() ([]byte, error) { return queueKeepNames.Marshal(w) }

func (w *QueueKeep) UnmarshalText(b []byte) error { return queueKeepNames.Unmarshal(w, b) }

var onLostNames = check.Enum[OnLost]{Field: "on_lost", Names: []string{"retry", "fail", "wait"}}

func (w OnLost) String() string { return onLostNames.Text(w) }

func (w OnLost) MarshalText() ([]byte, error) { return onLostNames.Marshal(w) }

func (w *OnLost) UnmarshalText(b []byte) error { return onLostNames.Unmarshal(w, b) }

var deliveryNames = check.Enum[Delivery]{Field: "delivery", Names: []string{"default", "exclusive", "at_least_once"}}

func (w Delivery) String() string { return deliveryNames.Text(w) }

func (w Delivery) MarshalText() ([]byte, error) { return deliveryNames.Marshal(w) }

func (w *Delivery) UnmarshalText(b []byte) error { return deliveryNames.Unmarshal(w, b) }

var joinNames = check.Enum[Join]{Field: "join", Names: []string{"all", "any"}}

func (w Join) String() string { return joinNames.Text(w) }

func (w Join) MarshalText() ([]byte, error) { return joinNames.Marshal(w) }

func (w *Join) UnmarshalText(b []byte) error { return joinNames.Unmarshal(w, b) }

var needOnNames = check.Enum[NeedOn]{
	Field:   "needs.on",
	Names:   []string{"success", "failure", "lost", "always"},
	Aliases: map[string]NeedOn{"failure_or_loss": NeedFailure},
}

func (w NeedOn) String() string { return needOnNames.Text(w) }

func (w NeedOn) MarshalText() ([]byte, error) { return needOnNames.Marshal(w) }

func (w *NeedOn) UnmarshalText(b []byte) error { return needOnNames.Unmarshal(w, b) }

var retryOnNames = check.Enum[RetryOn]{Field: "retry.on", Names: []string{"any", "failure", "lost"}}

func (w RetryOn) String() string { return retryOnNames.Text(w) }

func (w RetryOn) MarshalText() ([]byte, error) { return retryOnNames.Marshal(w) }

func (w *RetryOn) UnmarshalText(b []byte) error { return retryOnNames.Unmarshal(w, b) }

var retryNodeNames = check.Enum[RetryNode]{Field: "retry.node", Names: []string{"any", "same", "different"}}

func (w RetryNode) String() string { return retryNodeNames.Text(w) }

func (w RetryNode) MarshalText() ([]byte, error) { return retryNodeNames.Marshal(w) }

func (w *RetryNode) UnmarshalText(b []byte) error { return retryNodeNames.Unmarshal(w, b) }

var notifyOnNames = check.Enum[NotifyOn]{Field: "notify.on", Names: []string{"default", "always", "failure", "never"}}

func (w NotifyOn) String() string { return notifyOnNames.Text(w) }

func (w NotifyOn) MarshalText() ([]byte, error) { return notifyOnNames.Marshal(w) }

func (w *NotifyOn) UnmarshalText(b []byte) error { return notifyOnNames.Unmarshal(w, b) }

var notifyEndNames = check.Enum[NotifyEnds]{Field: "notify.after", Names: []string{"none", "failure", "all"}}

func (w NotifyEnds) String() string { return notifyEndNames.Text(w) }

func (w NotifyEnds) MarshalText() ([]byte, error) { return notifyEndNames.Marshal(w) }

func (w *NotifyEnds) UnmarshalText(b []byte) error { return notifyEndNames.Unmarshal(w, b) }

var paramTypeNames = check.Enum[ParamType]{Field: "params.type", Names: []string{"text", "number", "boolean", "date"}}

func (w ParamType) String() string { return paramTypeNames.Text(w) }

func (w ParamType) MarshalText() ([]byte, error) { return paramTypeNames.Marshal(w) }

func (w *ParamType) UnmarshalText(b []byte) error { return paramTypeNames.Unmarshal(w, b) }

var slashNames = check.Enum[Slash]{Field: "params.slash", Names: []string{"default", "allow", "refuse"}}

func (w Slash) String() string { return slashNames.Text(w) }

func (w Slash) MarshalText() ([]byte, error) { return slashNames.Marshal(w) }

func (w *Slash) UnmarshalText(b []byte) error { return slashNames.Unmarshal(w, b) }
