package files

import (
	"strings"
	"testing"
)

// FuzzPaths passes arbitrary paths to all calls. None may panic, create an unreachable file, or remove
// an unrelated one.
func FuzzPaths(f *testing.F) {
	for _, path := range []string{
		"", "/", "a", "a/b", "../a", "a/../..", "a//b/", ".", "a/.", "x/y/z",
		"\x00", "a/\xff", strings.Repeat("n", 256),
	} {
		f.Add(path, "a/new")
		f.Add("a/b", path)
	}
	f.Fuzz(func(t *testing.T, from, to string) {
		m := newMachine(1, steady())
		must(m.Mkdir("a"))
		m.put("a/b", "text")
		m.put("safe", "safe")
		for range 2 {
			for _, flags := range []Flags{Read, Read | OnlyDir, Write | Create | Exclusive, Write | Create | Truncate} {
				if file, err := m.Open(from, flags); err == nil {
					must(file.Close())
					if _, err := m.Stat(from); err != nil {
						t.Errorf("%q was opened and is not there: %v", from, err)
					}
				}
			}
			before, _ := m.Stat(from)
			if m.Rename(from, to) == nil && !strings.Contains(to, "..") { // such a path may lead through what was moved
				if after, err := m.Stat(to); err != nil || after != before {
					t.Errorf("%q was renamed to %q: %+v, %v", from, to, after, err)
				}
			}
			if m.Mkdir(from) == nil {
				if entries, err := m.List(from); len(entries) != 0 || err != nil {
					t.Errorf("a new directory %q holds %v, %v", from, entries, err)
				}
			}
			from, to = to, from
		}
		if len(m.named(m.root)) != m.Len() {
			t.Errorf("%d files can be reached of %d", len(m.named(m.root)), m.Len())
		}
		if strings.Contains(from+to, "safe") {
			return
		}
		m.sync("safe")
		m.Remove(from)
		m.RemoveDir(to)
		m.PowerLoss()
		if m.text("safe") != "safe" {
			t.Errorf("an unrelated file is gone: %s", m.tree())
		}
	})
}
