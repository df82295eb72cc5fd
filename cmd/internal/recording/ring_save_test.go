package recording

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	lab "github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
)

// begun is a part that begins at a time and has one byte of steps.
func begun(n uint64, at time.Time, layout string) []byte {
	return append(Header{Member: "a", Part: n, At: at, Layout: layout}.encode(), appendFrame(nil, frameSteps, nil, nil)...)
}

// What is saved is all that is there, and of what is masked all that this release can mask.
func TestARingIsSaved(t *testing.T) {
	dir := t.TempDir()
	lab.ClosesFiles(t, dir)
	r, err := OpenRing(dir, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if got := r.About(); got != (About{Limit: 1 << 20}) || r.full() {
		t.Errorf("an empty ring has %+v", got)
	}
	at := time.Date(2027, time.March, 9, 0, 0, 0, 0, time.UTC)
	parts := [][]byte{begun(1, at, "former"), nil, begun(3, at.Add(time.Hour), Layout()), begun(4, at, "gone")}
	size := 0
	for _, part := range parts {
		if err := r.Part(); err != nil {
			t.Fatal(err)
		}
		if _, err := r.Write(part); err != nil {
			t.Fatal(err)
		}
		size += len(part)
	}
	if got, want := r.About(), (About{at, int64(size), 1 << 20}); got != want {
		t.Errorf("it has %+v, want %+v", got, want)
	}
	if err := os.Remove(r.path(r.files[3])); err != nil {
		t.Fatal(err)
	}
	var plain, masked bytes.Buffer
	if err := errors.Join(r.Save(t.Context(), &plain, false), r.Save(t.Context(), &masked, true)); err != nil {
		t.Fatal(err)
	}
	if want := append(bytes.Clone(parts[0]), parts[2]...); !bytes.Equal(plain.Bytes(), want) {
		t.Errorf("saved: %q, want %q", &plain, want)
	}
	if got, err := Parse(masked.Bytes()); err != nil || len(got) != 1 || got[0].Header.Part != 3 || !got[0].Header.Masked {
		t.Errorf("masked: %q, %v", &masked, err)
	}
	over, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.Save(over, &plain, false); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v for somebody who went away", err)
	}
	for _, file := range r.files[:2] { // the first is gone, and then one that says nothing
		if err := os.RemoveAll(r.path(file)); err != nil {
			t.Fatal(err)
		}
		if got := r.About(); !got.Since.IsZero() {
			t.Errorf("it begins at %v", got.Since)
		}
		r.files = r.files[1:]
	}
}

// A new part begins when the last has grown by a quarter of the ring, or by as much as its checkpoint takes.
func TestWhenAPartIsFull(t *testing.T) {
	for checkpoint, more := range map[int]int{100: 2500, 3000: 3000} {
		r, err := OpenRing(t.TempDir(), 10_000)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		write := func(n int) {
			if _, err := r.Write(make([]byte, n)); err != nil {
				t.Fatal(err)
			}
		}
		if err := r.Part(); err != nil {
			t.Fatal(err)
		}
		write(checkpoint)
		r.checkpointed()
		if write(more); r.full() {
			t.Errorf("a part with a checkpoint of %d bytes is full after %d more", checkpoint, more)
		}
		if write(1); !r.full() {
			t.Errorf("a part with a checkpoint of %d bytes has room after %d more", checkpoint, more+1)
		}
	}
}

// A ring whose folder cannot be used says so.
func TestAFolderThatHoldsNoRing(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "ring")
	r, err := OpenRing(dir, 1000)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Write(nil); !errors.Is(err, fs.ErrClosed) {
		t.Errorf("error %v before the first part", err)
	}
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	if err := r.Part(); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("error %v without a folder", err)
	}
	if err := r.Close(); err != nil {
		t.Error(err)
	}
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenRing(dir, 1000); err == nil {
		t.Error("a file is taken for a folder")
	}
}
