// Package syslog writes messages in the format of RFC 5424, and forwards a log to a receiver.
package syslog

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"strings"
	"time"
)

// The severities in use.
const (
	Error = 3
	Info  = 6
)

// Header is the part of a message before its text. Texts may be empty.
type Header struct {
	Facility, Severity int
	At                 time.Time
	App, Process, Kind string // APP-NAME, PROCID and MSGID
}

// Priority combines facility and severity.
func (h Header) Priority() int { return 8*h.Facility + h.Severity }

// Message returns a message from this host.
func (h Header) Message(text []byte) []byte {
	host, _ := os.Hostname()
	return fmt.Appendf(nil, "<%d>1 %s %s %s %s %s - %s", h.Priority(), h.At.Format("2006-01-02T15:04:05.000000Z07:00"),
		Field(host, 255), Field(h.App, 48), Field(h.Process, 128), Field(h.Kind, 32), text)
}

// Field returns text for a header field: printable ASCII, at most limit bytes.
func Field(text string, limit int) string {
	text = strings.Map(func(c rune) rune {
		if c <= ' ' || c > '~' {
			return '_'
		}
		return c
	}, text)
	return cmp.Or(text[:min(len(text), limit)], "-")
}

// plainPort is the usual port without TLS.
const plainPort = "514"

// Port returns the port of a receiver's address, or the usual one for its scheme.
func Port(address *url.URL) string {
	if address.Scheme == "tls" {
		return cmp.Or(address.Port(), "6514")
	}
	return cmp.Or(address.Port(), plainPort)
}

// Frame frames a message for a stream. framing is lines, octets, or "" for what is usual at the address: RFC 5425
// requires octet counting with TLS, but receivers of plain TCP on port 514 usually read lines, and would merge all
// messages.
func Frame(message []byte, address *url.URL, framing string) []byte {
	if framing == "lines" || (framing == "" && address.Scheme == "tcp" && Port(address) == plainPort) {
		return append(message, '\n')
	}
	return fmt.Appendf(nil, "%d %s", len(message), message)
}
