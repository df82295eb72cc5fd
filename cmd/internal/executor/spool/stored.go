package spool

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// The records of a file as they are stored, for copies of it.

// Has reports whether an attempt has a file. It is true if that cannot be determined.
func (s *Spool) Has(a execution.AttemptID) bool {
	_, err := os.Stat(file(s.dir, a))
	return !errors.Is(err, fs.ErrNotExist)
}

// Stored calls each for the complete records from an offset, including the one that ends the file, until it returns
// false. Without a file, the error is check.NotFound; for a damaged one, check.Invalid.
func (s *Spool) Stored(a execution.AttemptID, offset int64, each func(Record) bool) error {
	f, err := s.open(a)
	if err != nil {
		return err
	}
	defer f.Close()
	for r := bufio.NewReader(io.NewSectionReader(f, offset, 1<<62)); ; {
		rec, err := next(r)
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return nil // the rest is not written yet
		case errors.As(err, new(*fs.PathError)):
			return fmt.Errorf("output of attempt %v at %d: %w", a, offset, err)
		case err != nil:
			return check.Invalidf("output of attempt %v at %d: %v", a, offset, err)
		}
		rec = rec.From(offset)
		offset = rec.Next
		if !each(rec) || rec.Ends() {
			return nil
		}
	}
}

// EndRecord returns a record that ends a file, and says neither that output was dropped nor that the attempt failed.
func EndRecord(at time.Time) Record { return Record{Stream: ended, At: at, Data: []byte{0}} }

// MissingEnd returns the record that ends a file of a size whose supervisor has died. Output beyond the limit has died
// with it.
func MissingEnd(at time.Time, size int64) Record {
	r := EndRecord(at).From(size)
	if size >= maxAttempt {
		r.Data[0] = 1
	}
	return r
}

// Ends reports whether r is the record that ends a file. Its Data is not output.
func (r Record) Ends() bool { return r.Stream == ended }

// Valid reports whether a file can hold r.
func (r Record) Valid() bool { return r.Stream <= Stderr && len(r.Data) <= maxRecord }

// From returns r with the offsets that it has if it begins at offset.
func (r Record) From(offset int64) Record {
	r.Begin = offset
	r.Next = offset + int64(header+len(r.Data))
	return r
}

// Encode returns r as it is stored.
func (r Record) Encode() []byte {
	stored := make([]byte, header, header+len(r.Data))
	stored[0] = byte(r.Stream)
	binary.BigEndian.PutUint64(stored[1:], uint64(r.At.UnixNano()))
	binary.BigEndian.PutUint32(stored[9:], uint32(len(r.Data)))
	return append(stored, r.Data...)
}
