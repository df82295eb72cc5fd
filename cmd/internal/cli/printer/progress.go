package printer

import (
	"fmt"
	"io"
	"strings"
	"time"
)

// redrawInterval is the shortest time between two updates on a terminal.
const redrawInterval = 100 * time.Millisecond

// Progress shows the status of a long command. On a terminal it is a block of lines that is redrawn in place; call
// Hide before printing anything else. Elsewhere it is an occasional line.
type Progress struct {
	w        io.Writer
	terminal bool
	interval time.Duration
	now      func() time.Time
	last     time.Time // of the last update
	height   int       // of the visible block, in lines
}

// NewProgress returns a Progress that writes to w. If w is not a terminal, it prints at most one line per
// interval, or none if interval is 0.
func NewProgress(w io.Writer, interval time.Duration) *Progress {
	p := &Progress{w: w, interval: interval, now: time.Now, last: time.Now()}
	if f := Terminal(w); f != nil {
		// A Filter would escape the cursor movements.
		p.w = f
		p.terminal = true
	}
	return p
}

// Announce shows text immediately, terminal or not.
func (p *Progress) Announce(text string) {
	if p.terminal {
		p.draw(text)
	} else {
		fmt.Fprintln(p.w, text)
	}
}

// Printf shows a status if an update is due. Without a terminal, only its first line is printed.
func (p *Progress) Printf(format string, args ...any) {
	switch since := p.now().Sub(p.last); {
	case p.terminal && (since >= redrawInterval || p.height == 0):
		p.draw(fmt.Sprintf(format, args...))
	case !p.terminal && p.interval > 0 && since >= p.interval:
		line, _, _ := strings.Cut(fmt.Sprintf(format, args...), "\n")
		fmt.Fprintln(p.w, line)
	default:
		return
	}
	p.last = p.now()
}

// draw replaces the block. It turns line wrapping off, so that the block's height is known.
func (p *Progress) draw(text string) {
	p.Hide()
	p.height = 1 + strings.Count(text, "\n")
	fmt.Fprint(p.w, "\033[?7l"+text+"\033[?7h")
}

// Hide erases the block.
func (p *Progress) Hide() {
	switch {
	case p.height == 1:
		fmt.Fprint(p.w, "\r\033[K")
	case p.height > 1:
		fmt.Fprintf(p.w, "\r\033[%dA\033[J", p.height-1)
	}
	p.height = 0
}
