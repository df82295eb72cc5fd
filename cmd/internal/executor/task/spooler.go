package task

import (
	"bytes"
	"fmt"
	"sync/atomic"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/diskqueue"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
)

// maxUnwritten is how many bytes of an attempt's output may wait in memory for the disk: some 10,000 lines.
const maxUnwritten = 1 << 20

// spooler writes an attempt's output to its file in the background. A slow disk slows down a job that prints much. A
// hanging disk does not stop the job: output beyond maxUnwritten is then dropped, and the file says so.
//
// The mutex of its [Output] protects a spooler.
type spooler struct {
	file      *spool.Writer // nil: the output has no file
	writes    diskqueue.Queue
	unwritten atomic.Int64 // bytes in writes
	used      bool         // the file may exist
	gap       int          // dropped bytes that the file does not mention yet
	truncated atomic.Bool
}

func (s *spooler) write(stream spool.Stream, p []byte) {
	if s.file == nil || len(p) == 0 {
		return
	}
	if s.unwritten.Load() > maxUnwritten {
		if err := s.writes.Wait(); err != nil {
			s.gap += len(p)
			s.truncated.Store(true)
			return
		}
	}
	s.noteGap()
	s.add(stream, bytes.Clone(p))
}

func (s *spooler) add(stream spool.Stream, p []byte) {
	s.used = true
	s.unwritten.Add(int64(len(p)))
	s.writes.Add(func() {
		s.file.Write(stream, p)
		s.unwritten.Add(-int64(len(p)))
	})
}

func (s *spooler) noteGap() {
	if s.gap > 0 {
		line := spool.Own(fmt.Sprintf("%d bytes of output were not kept here: %v", s.gap, diskqueue.ErrHangs))
		s.add(spool.Stderr, append([]byte("\n"), line...))
		s.gap = 0
	}
}

// Close completes the output's file after the attempt's last write. failure says in one line why the attempt has failed,
// or is "". Close reports whether output was dropped, and the disk's error. After [diskqueue.ErrHangs], the file is
// completed when the disk responds again.
func (o *Output) Close(failure string) (truncated bool, err error) {
	o.Flush()
	o.mu.Lock()
	defer o.mu.Unlock()
	s := &o.spooler
	if !s.used {
		return false, nil
	}
	s.noteGap()
	closeFile := func() error {
		s.file.Failed(failure)
		cut, err := s.file.Close()
		s.truncated.CompareAndSwap(false, cut)
		return err
	}
	if o.hasProcessors { // they read the file, so they must wait for it
		s.writes.Drain()
	}
	err = s.writes.Do(closeFile)
	return s.truncated.Load(), err
}

// RemoveStale calls [spool.Writer.RemoveStale], and so blocks while the disk hangs.
func (o *Output) RemoveStale() { o.spooler.file.RemoveStale() }
