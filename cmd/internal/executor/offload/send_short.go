package offload

import (
	"bytes"
	"context"
	"errors"
	"os"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// A result that has all output does not make sending it needless: it has neither streams nor times, and the cluster may
// cut its record, drop it for a later attempt, or lose it.

// addShort has the output of an attempt sent in a pack. Its result has all of it.
func (s *Sender) addShort(id execution.AttemptID, r execution.Result) {
	o := s.shortOutput(id, r)
	s.mu.Lock()
	if a := s.attempts[id]; a != nil {
		o.createdNs = a.createdNs
	}
	s.mu.Unlock()
	wake, err := s.packer.add(id, o)
	if err != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.countDrop(1, "attempt", id, "why", err)
	} else if wake {
		signal(s.packs.wake)
	}
}

// shortOutput returns the records of the spool, or else the text of the result: a short response has no file, and a
// processor may have replaced the output to keep it out of the cluster.
func (s *Sender) shortOutput(id execution.AttemptID, r execution.Result) (o object) {
	err := s.cfg.Spool.Stored(id, 0, func(record spool.Record) bool {
		o.add(record)
		return len(o.text) <= len(r.Output)
	})
	if err == nil && o.ends && bytes.Contains(r.Output, o.text) {
		return o
	}
	o = object{}
	o.add(spool.Record{Stream: spool.Stdout, At: r.Finished, Data: r.Output})
	o.add(spool.EndRecord(r.Finished))
	return o
}

// sendPacks is a [round].
func (s *Sender) sendPacks(ctx context.Context) (sent bool, next time.Time, err error) {
	due, next := s.packer.due(time.Now())
	return len(due) > 0, next, inParallelUpTo(ctx, s.line.current().ranges(), due, s.sendPack)
}

func (s *Sender) sendPack(ctx context.Context, d *draft) error {
	if !s.packer.seal(d) {
		return nil
	}
	lines, err := os.ReadFile(d.path)
	name, data, count := encodePack(lines)
	if os.IsNotExist(err) {
		err = nil
	} else if err == nil && count > 0 {
		_, err = s.line.put(ctx, Origin{Member: s.cfg.Member}.folder()+name.String(), data)
	}
	if err != nil && !errors.Is(err, archive.ErrNoArchive) {
		d.failures++
		return err
	}
	if count < d.count {
		s.mu.Lock()
		s.countDrop(d.count-count, "why", d.path+" is damaged or gone")
		s.mu.Unlock()
	}
	s.packer.remove(d)
	return nil
}
