package disk_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/witness"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/disk"
	"github.com/orrery-scheduler/orrery/internal/lineage"
)

func TestMain(m *testing.M) {
	if dir := os.Getenv("ORRERY_DISK_WRITER"); dir != "" {
		writeForever(dir)
	}
	witness.NoLeaks(m)
}

func open(t *testing.T, dir string) *disk.Dir {
	t.Helper()
	witness.ClosesFiles(t, dir)
	r, err := disk.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return r
}

func TestIncarnationGrows(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data", "of", "a")
	now := time.Unix(1_800_000_000, 0)
	steps := []struct {
		at   time.Time
		want uint64
	}{
		{now, 1_800_000_000},
		{now, 1_800_000_001},                 // twice within a second
		{now.Add(-time.Hour), 1_800_000_002}, // the clock was set back
		{now.Add(time.Hour), 1_800_003_600},  // as the clock goes
		{time.Unix(-5, 0), 1_800_003_601},    // a broken clock
		{now.Add(2 * time.Hour), 1_800_007_200},
	}
	for _, s := range steps {
		r := open(t, dir)
		got, err := r.Incarnation(s.at)
		if err != nil || got != s.want {
			t.Fatalf("at %v: incarnation %d, %v; want %d", s.at.Unix(), got, err, s.want)
		}
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLineageHasTheLatestIncarnations(t *testing.T) {
	dir := t.TempDir()
	var all []uint64
	for range lineage.MaxRemembered + 2 {
		r := open(t, dir)
		incarnation, err := r.Incarnation(time.Unix(1_800_000_000, 0))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, incarnation)
		if want := all[max(0, len(all)-lineage.MaxRemembered):]; !slices.Equal(r.Lineage(), want) {
			t.Fatalf("lineage %v, want %v", r.Lineage(), want)
		}
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestADisownedIncarnationLeavesTheLineage(t *testing.T) {
	dir, now := t.TempDir(), time.Unix(100, 0)
	r := open(t, dir)
	_, first := r.Incarnation(now)
	_, second := r.Incarnation(now)
	if err := errors.Join(first, second, r.Disown(now), r.Close()); err != nil {
		t.Fatal(err)
	}
	r = open(t, dir)
	if want := []uint64{100, 102}; !slices.Equal(r.Lineage(), want) {
		t.Errorf("lineage %v, want %v", r.Lineage(), want)
	}
}

func TestDirectoryInUse(t *testing.T) {
	dir := t.TempDir()
	// By an agent that was killed.
	for name, left := range map[string]string{"lock": "98765432109876\n", "member.db.next": "half", "member.db": ""} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(left), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r := open(t, dir)
	_, err := disk.Open(dir)
	if err == nil ||
		!strings.Contains(err.Error(), fmt.Sprintf("in use by the agent with process ID %d: ", os.Getpid())) {
		t.Fatalf("error %v, want one that names process %d", err, os.Getpid())
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	open(t, dir)
}

func TestNoDirectory(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{path, filepath.Join(path, "below")} {
		_, err := disk.Open(dir)
		if err == nil ||
			err.Error() != "data-dir "+dir+": not a directory: expected a directory writable by this user" {
			t.Errorf("error %v, want one that names %s", err, dir)
		}
	}
}

// A damaged file is an error that says so, and stays as it is.
func TestDamagedFile(t *testing.T) {
	whole := t.TempDir()
	r := open(t, whole)
	if _, err := r.Incarnation(time.Now()); err != nil {
		t.Fatal(err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	good, err := os.ReadFile(filepath.Join(whole, "member.db"))
	if err != nil {
		t.Fatal(err)
	}
	for name, damage := range map[string]func([]byte) []byte{
		"another file":    func([]byte) []byte { return []byte(strings.Repeat("this is no database ", 1000)) },
		"cut to a byte":   func(b []byte) []byte { return b[:1] },
		"cut to its head": func(b []byte) []byte { return b[:2*os.Getpagesize()] },
		"cut to a half":   func(b []byte) []byte { return b[:len(b)/2] },
		"zeros at its end": func(b []byte) []byte {
			return append(b[:2*os.Getpagesize()], make([]byte, len(b)-2*os.Getpagesize())...)
		},
		"both heads gone": func(b []byte) []byte {
			return append(make([]byte, 2*os.Getpagesize()), b[2*os.Getpagesize():]...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "member.db")
			bad := damage(bytes.Clone(good))
			if err := os.WriteFile(path, bad, 0o600); err != nil {
				t.Fatal(err)
			}
			_, err := disk.Open(dir)
			if err == nil || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "move it away") {
				t.Fatalf("error %v, want one that says what to do about %s", err, path)
			}
			if after, err := os.ReadFile(path); err != nil || !bytes.Equal(after, bad) {
				t.Fatalf("the damaged file was changed (%v)", err)
			}
		})
	}
}

// An agent that is killed at any moment has a lower number than the next one.
func TestIncarnationsGrowAcrossKills(t *testing.T) {
	t.Parallel()
	dir, last := t.TempDir(), uint64(0)
	for range 5 {
		writer := exec.Command(os.Args[0])
		writer.Env = append(os.Environ(), "ORRERY_DISK_WRITER="+dir)
		writer.Stderr = os.Stderr
		out, err := writer.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := writer.Start(); err != nil {
			t.Fatal(err)
		}
		lines := bufio.NewScanner(out)
		for n := 0; lines.Scan(); n++ {
			got, err := strconv.ParseUint(lines.Text(), 10, 64)
			if err != nil || got <= last {
				t.Fatalf("incarnation %q follows %d", lines.Text(), last)
			}
			last = got
			if n == 40 {
				_ = writer.Process.Kill() // what it printed until it died is read as well
			}
		}
		_ = writer.Wait()
	}
}

// writeForever begins one incarnation after the other and prints them.
func writeForever(dir string) {
	r, err := disk.Open(dir)
	for err == nil {
		var life uint64
		if life, err = r.Incarnation(time.Unix(1, 0)); err == nil {
			fmt.Println(life)
		}
	}
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

// The first release kept notes of attempts in the same file.
func TestAFileOfTheFirstReleaseOpens(t *testing.T) {
	dir := t.TempDir()
	old, err := bbolt.Open(filepath.Join(dir, "member.db"), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := old.Update(func(tx *bbolt.Tx) error {
		records, err := tx.CreateBucket([]byte("records"))
		if err != nil {
			return err
		}
		member, err := tx.CreateBucket([]byte("member"))
		if err != nil {
			return err
		}
		return errors.Join(
			records.Put([]byte("attempt/7"), []byte("a note")),
			member.Put([]byte("incarnation"), []byte{0, 0, 0, 0, 0, 0, 0, 9}),
		)
	}); err != nil {
		t.Fatal(err)
	}
	if err := old.Close(); err != nil {
		t.Fatal(err)
	}
	r := open(t, dir)
	if got, err := r.Incarnation(time.Unix(1, 0)); got != 10 || err != nil {
		t.Fatalf("incarnation %d, %v; want 10", got, err)
	}
	if got := r.Lineage(); !slices.Equal(got, []uint64{9, 10}) {
		t.Errorf("lineage %v: it does not vouch for the agent of the first release", got)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if old, err = bbolt.Open(filepath.Join(dir, "member.db"), 0o600, nil); err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	if err := old.View(func(tx *bbolt.Tx) error {
		if tx.Bucket([]byte("records")) != nil {
			t.Error("the notes are kept, though nobody reads them")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

func TestADirectoryKnowsWhenItLeftRelease100(t *testing.T) {
	for name, c := range map[string]struct {
		stored map[string]byte
		want   int64
	}{
		"new":   {nil, 100},
		"1.0.0": {map[string]byte{"incarnation": 7}, 100},
		"1.1.0": {map[string]byte{"lineage": 5, "incarnation": 7}, 5},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			db, err := bbolt.Open(filepath.Join(dir, "member.db"), 0o600, nil)
			if err != nil {
				t.Fatal(err)
			}
			err = db.Update(func(tx *bbolt.Tx) error {
				b, err := tx.CreateBucket([]byte("member"))
				for key, second := range c.stored {
					err = errors.Join(err, b.Put([]byte(key), []byte{7: second}))
				}
				return err
			})
			if err := errors.Join(err, db.Close()); err != nil {
				t.Fatal(err)
			}
			d := open(t, dir)
			for _, now := range []int64{100, 200} {
				if _, err := d.Incarnation(time.Unix(now, 0)); err != nil || d.Upgraded().Unix() != c.want {
					t.Errorf("after a start at %d: got %d, %v; want %d", now, d.Upgraded().Unix(), err, c.want)
				}
			}
		})
	}
}
