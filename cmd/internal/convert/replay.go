package convert

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store"
)

// ReadSnapshot returns the state in a backup of any release. The caller must close it. The progress of a conversion goes
// to log. It fails like [store.State.Restore], or like [Converter.Convert].
func ReadSnapshot(ctx context.Context, from io.Reader, log *slog.Logger) (*store.State, error) {
	r := NewReplay(ctx, log)
	if err := r.Restore(0, 0, from); err != nil {
		return nil, err
	}
	return r.State()
}

// Replay computes a state from a snapshot and the committed entries after it, whichever releases wrote them. It collects
// those of earlier releases, and converts them once they have ended.
type Replay struct {
	ctx context.Context
	log *slog.Logger

	// At most one of the two is set.
	former *Data
	state  *store.State
}

// NewReplay returns the replay of an empty log. The progress of a conversion goes to log. The caller must close the
// replay, or the result of [Replay.State].
func NewReplay(ctx context.Context, log *slog.Logger) *Replay { return &Replay{ctx: ctx, log: log} }

// Restore begins again with a snapshot that the log took after the entry at index in term. Both are 0 for a backup. After
// an error the replay is empty.
func (r *Replay) Restore(index, term uint64, snapshot io.Reader) (err error) {
	r.Close()
	from := bufio.NewReader(snapshot)
	if IsFormerSnapshot(from) {
		r.former, err = ReadData(index, term, from)
		return err
	}
	if r.state, err = store.Open(); err != nil {
		return err
	}
	if index == 0 {
		err = r.state.Restore(from)
	} else {
		err = r.state.RestoreAt(index, term, from)
	}
	if err != nil {
		r.Close()
	}
	return err
}

// Apply adds the next entry.
func (r *Replay) Apply(e Entry) error {
	if r.state == nil && (len(e.Content) == 0 || IsFormerEntry(e.Content)) {
		if r.former == nil {
			r.former = new(Data)
		}
		r.former.Entries = append(r.former.Entries, e)
		return nil
	}
	entry, err := wire.DecodeEntry(e.Content)
	if err != nil {
		return fmt.Errorf("entry %d cannot be read: %w", e.Index, err)
	}
	state, err := r.State()
	if err == nil {
		state.Apply(e.Index, e.Term, entry)
	}
	return err
}

// Index returns the index of the last entry that the replay includes.
func (r *Replay) Index() uint64 {
	switch {
	case r.state != nil:
		return r.state.Index()
	case r.former != nil:
		return r.former.LastIndex()
	}
	return 0
}

// State returns the state after all entries so far. Later entries change it.
func (r *Replay) State() (_ *store.State, err error) {
	switch {
	case r.state != nil:
	case r.former.hasContent():
		converter := Start()
		defer converter.Close()
		r.state, err = converter.Convert(r.ctx, r.former, r.log)
	default:
		if r.state, err = store.Open(); err == nil && r.former != nil {
			last := r.former.Entries[len(r.former.Entries)-1]
			r.state.Apply(last.Index, last.Term, nil)
		}
	}
	if err == nil {
		r.former = nil
	}
	return r.state, err
}

// Close empties the replay, and closes its state.
func (r *Replay) Close() {
	if r.state != nil {
		_ = r.state.Close() // it is only in memory
	}
	r.former, r.state = nil, nil
}
