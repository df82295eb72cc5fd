package agent

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestKeptStatesAreBounded(t *testing.T) {
	k := keptStates{filepath.Join(t.TempDir(), keptFolder)}
	add := func(index uint64, text string, fails error) error {
		return k.add(index, func(w io.Writer) error {
			_, err := io.WriteString(w, text)
			return errors.Join(err, fails)
		})
	}
	for i, index := range []uint64{9, 10, 200, 3000, 9} {
		if err := add(index, string(rune('a'+i)), nil); err != nil {
			t.Fatal(err)
		}
		err := os.Chtimes(filepath.Join(k.dir, keptName(index)), time.Time{}, time.Unix(int64(index), 0))
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := add(4000, "half", io.ErrUnexpectedEOF); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a failed write: %v", err)
	}
	all, _ := os.ReadDir(k.dir)
	first, _ := os.ReadFile(filepath.Join(k.dir, keptName(9)))
	want := []string{"9.snapshot", "200.snapshot", "3000.snapshot"}
	if !slices.Equal(k.list(), want) || len(all) != len(want) || string(first) != "a" {
		t.Errorf("%v of %d files, the first with %q; want %v", k.list(), len(all), first, want)
	}
}
