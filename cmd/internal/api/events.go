package api

import "time"

// BeginEvent is the data of the first event of a stream. The stream contains all events after the log index Index,
// so together with a list at this index or later it is complete. Missed reports that events after the client's
// Last-Event-ID were lost, so it must reload its lists.
type BeginEvent struct {
	Member string `json:"member"`
	Index  uint64 `json:"index"`
	Missed bool   `json:"missed,omitempty"`
}

// LostEvent is the data of the last event of a stream whose reader was too slow, or whose state was replaced.
type LostEvent struct {
	Reason string `json:"reason"`
}

// OutputEvent is the data of an output event: one piece of output.
type OutputEvent struct {
	Stream string    `json:"stream" enum:"stdout,stderr"`
	At     time.Time `json:"at"`
	Data   string    `json:"data" doc:"invalid UTF-8 is replaced"`
	Raw    []byte    `json:"raw,omitempty" doc:"the original bytes in base64, if data contains replacements"`
}

// Bytes returns the exact output.
func (e OutputEvent) Bytes() []byte {
	if e.Raw != nil {
		return e.Raw
	}
	return []byte(e.Data)
}

// EndEvent is the data of the last event of a followed output.
type EndEvent struct {
	Truncated bool       `json:"truncated" doc:"part of the output was not kept"`
	Missing   string     `json:"missing,omitempty" doc:"why only the end of the output, or nothing, is available"`
	Execution *Execution `json:"execution,omitempty" doc:"the execution at that time; another attempt may follow"`
}
