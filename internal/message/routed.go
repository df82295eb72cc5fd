package message

import "time"

// Routed tells the Notifier who gets a row of the outbox that has no webhook of its own. The port answers with it
// instead of sending anything, if it was given no receiver, or one that the row no longer has.
type Routed struct {
	Try    uint64  // from the row's Delivery
	Routes []Route // nil: nobody gets the row

	// Version changes when the row's job gains or loses a receiver, whether or not that one gets this row.
	Version uint32
}

// Route is one receiver of a row. Its texts are stored and recorded, so they contain nothing secret.
type Route struct {
	Receiver string        // its id, which every server gives it alike
	Host     string        // receivers with one host share its part of the concurrent requests
	Timeout  time.Duration // for the answer; 0: that of a webhook

	// Pair is the same for two receivers of which one gets the starts, and the other the ends. "": it has no partner.
	Pair string

	// Monitors means that the receiver judges a job by its latest message, even if that is about another booking.
	Monitors bool

	// Cause is set if people read the messages. Rows with one cause then become a summary.
	Cause string
	Tone  Tone // with Cause
}

// Tone says what a message means to its readers.
type Tone uint8

// The tones.
const (
	Problem Tone = iota
	GoodNews
	Question // it asks for an approval
)
