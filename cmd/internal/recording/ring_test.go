package recording

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	lab "github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
)

// part returns a valid part of about size bytes.
func part(n uint64, size int) []byte {
	return append(Header{Member: "a", Part: n}.encode(), appendFrame(nil, frameComplete, random(size), nil)...)
}

// random returns incompressible bytes.
func random(n int) []byte {
	b := make([]byte, n)
	for i, x := 0, uint64(1); i < n; i++ {
		x = x*6364136223846793005 + 1442695040888963407
		b[i] = byte(x >> 56)
	}
	return b
}

func TestTheRingKeepsTheLast(t *testing.T) {
	dir := t.TempDir()
	for life := range uint64(2) { // the second life finds the files of the first
		r, err := OpenRing(dir, 10_000)
		if err != nil {
			t.Fatal(err)
		}
		for n := range uint64(5) {
			if err := r.Part(); err != nil {
				t.Fatal(err)
			}
			if _, err := r.Write(part(5*life+n+1, 3000)); err != nil {
				t.Fatal(err)
			}
		}
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
	}
	parts, err := Load([]string{dir})
	if err != nil {
		t.Fatal(err)
	}
	var kept []uint64
	for _, p := range parts {
		kept = append(kept, p.Header.Part)
	}
	if len(kept) != 3 || kept[0] != 8 || kept[2] != 10 {
		t.Errorf("parts %v are kept, want 8 to 10", kept)
	}
}

func TestTooSmallRingStopsRecording(t *testing.T) {
	r, err := OpenRing(t.TempDir(), 2000)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := r.Part(); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Write(part(1, 3000)); err == nil || !strings.Contains(err.Error(), "does not fit into 2000 bytes") {
		t.Errorf("error %v", err)
	}
}

// A crash may truncate a file anywhere. Its earlier frames and later files stay readable.
func TestATornEndIsLeftOut(t *testing.T) {
	whole := append(part(1, 100), appendFrame(nil, frameSteps, random(100), nil)...)
	first := len(part(1, 100))
	for cut := len(Header{Member: "a", Part: 1}.encode()); cut <= len(whole); cut += 7 {
		parts, err := Parse(append(bytes.Clone(whole[:cut]), part(2, 50)...))
		if err != nil || len(parts) != 2 {
			t.Fatalf("cut at %d: %d parts, %v", cut, len(parts), err)
		}
		want := 0
		if cut >= first {
			want++
		}
		if cut == len(whole) {
			want++
		}
		if got := len(parts[0].frames); got != want {
			t.Errorf("cut at %d: %d frames, want %d", cut, got, want)
		}
	}
}

// A disk may corrupt any byte. Only the rest of that part is lost.
func TestDamageIsLeftOut(t *testing.T) {
	first := part(1, 40)
	begins := len(Header{Member: "a", Part: 1}.encode())
	for at := begins; at < len(first); at++ {
		damaged := bytes.Clone(first)
		damaged[at] ^= 0x10
		parts, err := Parse(append(damaged, part(2, 40)...))
		if err != nil || len(parts) != 2 || len(parts[0].frames) != 0 ||
			parts[0].Complete || len(parts[1].frames) != 1 || !parts[1].Complete {
			t.Fatalf("byte %d of %d: %+v, %v", at-begins, len(first)-begins, parts, err)
		}
	}
}

// An agent that died before it wrote anything leaves an empty file.
func TestEmptyFileIsSkipped(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string][]byte{"1": nil, "2": part(1, 40), "3": []byte("\n")} {
		if err := os.WriteFile(filepath.Join(dir, name+extension), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if parts, err := Load([]string{dir}); err != nil || len(parts) != 1 {
		t.Errorf("%d parts, %v", len(parts), err)
	}
	_, err := Load([]string{t.TempDir()})
	if err == nil || !strings.Contains(err.Error(), "no recording in this directory") {
		t.Errorf("an empty folder: %v", err)
	}
}

func TestInvalidRecordings(t *testing.T) {
	file := filepath.Join(t.TempDir(), "f")
	for text, want := range map[string]string{
		"":                         "nothing was recorded",
		"name: backup\n":           `not a recording: it does not start with "orrery-recording "`,
		"orrery-recording 7 {}\n":  `unsupported recording format "7": this release reads format 2`,
		"orrery-recording 2 {":     "the recording's header is truncated",
		"orrery-recording 2 {x}\n": "invalid recording header: invalid character 'x'",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Load([]string{file}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want %q", text, err, want)
		}
	}
	parts, err := Parse(Header{Layout: "other", Release: "1.2.3"}.encode())
	if err != nil {
		t.Fatal(err)
	}
	parts[0].Complete = true
	if _, err := Lives(parts)[0].Replay(Options{Release: "1.2.3"}); err == nil ||
		!strings.Contains(err.Error(), "another build of release 1.2.3") {
		t.Errorf("another layout: %v", err)
	}
	if _, err := Lives(parts)[0].Replay(Options{Release: "1.3.0"}); err == nil ||
		!strings.Contains(err.Error(), "recorded by release 1.2.3, but this is 1.3.0") {
		t.Errorf("another release: %v", err)
	}
}

// A recorder whose disk fails holds no memory.
func TestFailedRecorderFreesMemory(t *testing.T) {
	r, err := OpenRing(t.TempDir(), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	recorder := New(Config{Sink: r})
	close(recorder.started)
	// No file is open.
	recorder.part = 1
	recorder.buffer.out = make([]byte, 1000)
	if err := r.Keep(t.Context(), recorder); err == nil || recorder.Pending() != 0 || !recorder.buffer.dropping() {
		t.Errorf("error %v, %d bytes wait", err, recorder.Pending())
	}
}

// partAt returns a part that starts at a time and has one byte of steps.
func partAt(n uint64, at time.Time, layout string) []byte {
	return append(Header{Member: "a", Part: n, At: at, Layout: layout}.encode(),
		appendFrame(nil, frameSteps, nil, nil)...)
}

// Save writes all parts. With masking, it omits those that this release cannot mask.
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
	parts := [][]byte{partAt(1, at, "former"), nil, partAt(3, at.Add(time.Hour), Layout()), partAt(4, at, "gone")}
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
	if err := errors.Join(r.Save(t.Context(), &plain, nil), r.Save(t.Context(), &masked, NewMask(nil))); err != nil {
		t.Fatal(err)
	}
	if want := append(bytes.Clone(parts[0]), parts[2]...); !bytes.Equal(plain.Bytes(), want) {
		t.Errorf("saved: %q, want %q", &plain, want)
	}
	if got, err := Parse(masked.Bytes()); err != nil || len(got) != 1 ||
		got[0].Header.Part != 3 || !got[0].Header.Masked {
		t.Errorf("masked: %q, %v", &masked, err)
	}
	over, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.Save(over, &plain, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v after the context was cancelled", err)
	}
	for _, file := range r.files[:2] { // the first is deleted, the second is empty
		if err := os.RemoveAll(r.path(file)); err != nil {
			t.Fatal(err)
		}
		if got := r.About(); !got.Since.IsZero() {
			t.Errorf("it starts at %v", got.Since)
		}
		r.files = r.files[1:]
	}
}

// A new part starts when the last has grown by a quarter of the ring, or by the size of its checkpoint.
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
		write(more)
		if r.full() {
			t.Errorf("a part with a checkpoint of %d bytes is full after %d more", checkpoint, more)
		}
		write(1)
		if !r.full() {
			t.Errorf("a part with a checkpoint of %d bytes is not full after %d more", checkpoint, more+1)
		}
	}
}

// An unusable directory is an error.
func TestUnusableDirectory(t *testing.T) {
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
