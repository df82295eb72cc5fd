package disk_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/nosync"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/disk"
)

// A first start on a full disk leaves nothing that the next start would mistake for damage.
func TestFirstStartOnAFullDisk(t *testing.T) {
	for room := 0; room <= 40<<10; room += 8 << 10 {
		dir := t.TempDir()
		if err := unix.Mount("none", dir, "tmpfs", 0, "size=1m"); err != nil {
			longtest.Missing(t, "root", err)
		}
		t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
		filler := filepath.Join(dir, "filler")
		if err := os.WriteFile(filler, make([]byte, 1<<20-room), 0o600); err != nil {
			t.Fatal(err)
		}
		if r, err := disk.Open(dir); err == nil {
			_ = r.Close()
		} else if !strings.Contains(err.Error(), "free some space") {
			t.Errorf("with %d bytes of room: %v", room, err)
		}
		if err := os.Remove(filler); err != nil {
			t.Fatal(err)
		}
		open(t, dir)
	}
}

// Close releases the lock even while a starting child process holds a copy of its descriptor.
func TestACopyOfTheLockLocksNothing(t *testing.T) {
	dir := t.TempDir()
	r := open(t, dir)
	copies := 0
	files, _ := filepath.Glob("/proc/self/fd/*")
	for _, file := range files {
		if path, _ := os.Readlink(file); path != filepath.Join(dir, "lock") {
			continue
		}
		number, _ := strconv.Atoi(filepath.Base(file))
		also, err := unix.Dup(number)
		if err != nil {
			t.Fatal(err)
		}
		defer unix.Close(also)
		copies++
		break // the copy may have a number that is still to come in files
	}
	if err := r.Close(); err != nil || copies != 1 {
		t.Fatalf("%d copies, %v", copies, err)
	}
	open(t, dir)
}

// A member whose directory belongs to another user says so, whatever that user left in it.
func TestADirectoryOfAnotherUser(t *testing.T) {
	for name, c := range map[string]struct {
		mode os.FileMode
		left []string
		dir  string
	}{
		"it cannot be created":      {0o555, nil, "data"},
		"it cannot be locked":       {0o555, nil, ""},
		"nothing can be created":    {0o555, []string{"lock"}, ""},
		"nobody can read its files": {0o333, nil, ""}, // so it cannot be synced
	} {
		t.Run(name, func(t *testing.T) {
			parent := t.TempDir()
			for _, file := range c.left {
				if err := os.WriteFile(filepath.Join(parent, file), nil, 0o600); err != nil {
					t.Fatal(err)
				}
				if err := os.Chmod(filepath.Join(parent, file), 0o666); err != nil {
					t.Fatal(err)
				}
			}
			for path, mode := range map[string]os.FileMode{parent: c.mode, filepath.Dir(parent): 0o755} {
				if err := os.Chmod(path, mode); err != nil {
					t.Fatal(err)
				}
			}
			t.Cleanup(func() { _ = os.Chmod(parent, 0o700) })
			dir := filepath.Join(parent, c.dir)
			var err error
			asNobody(func() { _, err = disk.Open(dir) })
			want := "data-dir " + dir + ": permission denied: expected a directory writable by this user"
			if err == nil || err.Error() != want {
				t.Errorf("error %v, want %s", err, want)
			}
		})
	}
}

// asNobody calls f with the rights of a user who owns no file, if this one is root.
func asNobody(f func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if os.Geteuid() == 0 {
		_ = unix.Setfsuid(65534)
		defer func() { _ = unix.Setfsuid(0) }()
	}
	f()
}

// Nothing is called durable that was not synced.
func TestSyncErrorsAreReported(t *testing.T) {
	nosync.Test(t, func(t *testing.T, fail func()) {
		dir, fresh := t.TempDir(), t.TempDir()
		r := open(t, dir)
		fail()
		if n, err := r.Incarnation(time.Now()); err == nil {
			t.Errorf("incarnation %d is noted on a disk that syncs nothing", n)
		}
		if _, err := disk.Open(fresh); err == nil {
			t.Error("a member begins on a disk that syncs nothing")
		}
	})
}
