package api

// Matches is the result of a search in the output of an attempt.
type Matches struct {
	Lines   []MatchedLine `json:"lines" doc:"the first lines that match: as many as limit, and up to 1 MiB"`
	Total   int           `json:"total" doc:"number of lines that match"`
	Bytes   int64         `json:"bytes" doc:"number of bytes of output that was searched"`
	Missing string        `json:"missing,omitempty" doc:"why not all of the output was searched"`
}

// MatchedLine is a line of output, without its line break. One of more than 64 KiB counts as several.
type MatchedLine struct {
	Line int `json:"line" doc:"its number in the whole output, from 1"`
	OutputEvent
}
