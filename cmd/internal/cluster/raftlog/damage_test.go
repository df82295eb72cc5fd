package raftlog

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/store"
)

// patient is a cluster on files with real states, led by s1, whose files a test damages.
type patient struct {
	*server
	t      *testing.T
	b      *books
	states []*stateful
}

func newPatient(t *testing.T, servers int) *patient {
	c, b := begin(t, servers, servers, true, func(cfg *Config) { cfg.tune = steady })
	p := &patient{server: c.servers[0], t: t, b: b, states: b.withStates(t)}
	p.change()
	return p
}

// change commits an entry that changes the state.
func (p *patient) change() {
	p.t.Helper()
	term, state := p.b.all[p.b.leader()].term, p.states[0].state
	want := !state.Paused()
	p.log.Propose(1, term, paused(p.t, term, want))
	p.c.reaches("a change", func() bool { return state.Paused() == want })
}

func (p *patient) do(what string, f func() error) {
	p.t.Helper()
	if err := p.c.await(what, f); err != nil {
		p.t.Fatal(err)
	}
}

// snapshots takes n snapshots, each followed by a change, and returns the last.
func (p *patient) snapshots(n int) (last bytes.Buffer) {
	p.t.Helper()
	for range n {
		last.Reset()
		p.do("a snapshot", func() error { return p.log.Backup(p.t.Context(), &last) })
		p.change()
	}
	return last
}

// file returns the path of a file of a snapshot; 0 is the newest.
func (p *patient) file(snapshot int, name string) string {
	names, _ := snapshotsIn(filepath.Join(p.dir, snapshotsFolder))
	return filepath.Join(p.dir, snapshotsFolder, names[snapshot].id, name)
}

func (p *patient) edit(path string, change func([]byte) []byte) {
	p.t.Helper()
	data, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, change(data), 0o600)
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *patient) remove(path string) {
	p.t.Helper()
	if err := os.Remove(path); err != nil {
		p.t.Fatal(err)
	}
}

func garbage(was []byte) []byte { return bytes.Repeat([]byte("damage "), 1+len(was)/7) }

// restart starts a stopped server with an empty state.
func (p *patient) restart(s *server) {
	p.t.Helper()
	state, err := store.Open()
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = state.Close() })
	p.states[s.index].state = state
	p.b.all[s.index] = &book{}
	s.start()
}

// salvaged returns the state that a failed start has saved.
func (p *patient) salvaged() *store.State {
	p.t.Helper()
	data, err := os.ReadFile(filepath.Join(p.dir, salvagedFile))
	if err != nil {
		p.t.Fatal(err)
	}
	state, err := store.Open()
	if err == nil {
		p.t.Cleanup(func() { _ = state.Close() })
		err = state.Restore(bytes.NewReader(data))
	}
	if err != nil {
		p.t.Fatal(err)
	}
	return state
}

func TestTheLogReplacesADamagedSnapshot(t *testing.T) {
	t.Parallel()
	content := func(p *patient) { p.edit(p.file(0, "state.bin"), garbage) }
	for name, test := range map[string]struct {
		snapshots, aside int
		damage           func(*patient)
	}{
		"its content":     {2, 1, content},
		"the only one":    {1, 1, content},
		"no content":      {2, 1, func(p *patient) { p.remove(p.file(0, "state.bin")) }},
		"its description": {2, 1, func(p *patient) { p.edit(p.file(0, "meta.json"), garbage) }},
		"its index": {2, 1, func(p *patient) {
			p.edit(p.file(0, "meta.json"), func(was []byte) []byte {
				return bytes.Replace(was, []byte(`"Index":`), []byte(`"Index":1`), 1)
			})
		}},
		"both":          {2, 2, func(p *patient) { content(p); p.edit(p.file(1, "state.bin"), garbage) }},
		"the older one": {2, 0, func(p *patient) { p.edit(p.file(1, "state.bin"), garbage) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPatient(t, 1)
			p.snapshots(test.snapshots)
			p.stop()
			want := p.states[0].state.Hash()
			test.damage(p)
			for range 2 {
				p.restart(p.server)
				p.b.leader()
				aside, _ := snapshotsIn(filepath.Join(p.dir, damagedFolder))
				if got := p.states[0].state.Hash(); got != want || len(aside) != test.aside {
					t.Errorf("the state is %x, want %x; set aside: %v", got, want, aside)
				}
				p.stop()
			}
		})
	}
}

func TestFewDamagedSnapshotsAreKept(t *testing.T) {
	t.Parallel()
	p := newPatient(t, 1)
	var last string
	for range damagedKept + 1 {
		p.snapshots(1)
		p.stop()
		last = p.file(0, "state.bin")
		p.edit(last, garbage)
		p.restart(p.server)
		p.b.leader()
	}
	aside, _ := snapshotsIn(filepath.Join(p.dir, damagedFolder))
	if len(aside) != damagedKept || !strings.Contains(last, aside[0].id) {
		t.Errorf("set aside: %v, the last was %s", aside, last)
	}
}

// After each of these, the older snapshot and the log are not the state.
func TestNoFallbackAcrossAReplacedState(t *testing.T) {
	t.Parallel()
	restore := func(p *patient) {
		backup := p.snapshots(1)
		p.do("the restore", func() error { return restoreInto(p.t.Context(), p.log, &backup) })
	}
	for name, test := range map[string]struct {
		replace func(*patient)
		want    string
	}{
		"a restore": {restore, "the state was replaced"},
		"a restore under an earlier release": {func(p *patient) {
			restore(p)
			p.do("no origin", func() error { return p.log.updateOrigin(func(o *origin) { *o = origin{} }) })
		}, "log not found"},
		"a rebuild": {func(p *patient) {
			var state bytes.Buffer
			p.do("the state", func() error { return p.log.SendState(p.t.Context(), &state) })
			written := time.Now().UnixMilli() // it is part of the name
			p.c.reaches("a later name", func() bool { return time.Now().UnixMilli() > written })
			p.do("the rebuild", func() error {
				return p.log.Rebuild(p.t.Context(), func() (io.ReadCloser, error) { return io.NopCloser(&state), nil })
			})
		}, "the state was replaced"},
		"a recovery": {func(p *patient) {
			p.snapshots(1)
			p.stop()
			peers := fmt.Appendf(nil, `[{"id": "s1", "address": %q}]`, p.address)
			if err := os.WriteFile(filepath.Join(p.dir, peersFile), peers, 0o600); err != nil {
				p.t.Fatal(err)
			}
			p.restart(p.server)
			if p.log.Copied() != 0 {
				p.t.Error("a recovered state counts as a copy")
			}
		}, "the state was replaced"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPatient(t, 1)
			test.replace(p)
			p.stop()
			file := p.file(0, "state.bin")
			p.edit(file, garbage)
			text := p.openFails(t).Error()
			if !strings.Contains(text, test.want) || !strings.Contains(text, "delete nothing") {
				t.Errorf("says %q", text)
			}
			if _, err := os.Stat(file); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestADamagedLogIsSalvaged(t *testing.T) {
	t.Parallel()
	meta := func(p *patient) string { return filepath.Join(p.dir, logFolder, metaFile) }
	overwrite := func(p *patient) { p.edit(meta(p), garbage) }
	const alone = "delete nothing"
	for name, test := range map[string]struct {
		servers, snapshots int
		damage             func(*patient)
		want               string
	}{
		"term and vote":      {1, 2, overwrite, alone},
		"without a snapshot": {1, 0, overwrite, alone},
		"missing":            {1, 1, func(p *patient) { p.remove(meta(p)) }, alone},
		"truncated":          {1, 1, func(p *patient) { p.edit(meta(p), func(b []byte) []byte { return b[:8192] }) }, alone},
		"one of three":       {3, 0, overwrite, "if s2 or s3 still has the state"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPatient(t, test.servers)
			p.snapshots(test.snapshots)
			p.stop()
			test.damage(p)
			text := p.openFails(t).Error()
			if !strings.Contains(text, test.want) || strings.Contains(text, "lacks") {
				t.Errorf("says %q", text)
			}
			if p.salvaged().Hash() != p.states[0].state.Hash() {
				t.Error("the salvaged state is not the last one")
			}
		})
	}
}

func TestSalvageEndsAtADamagedEntry(t *testing.T) {
	t.Parallel()
	p := newPatient(t, 1)
	state := p.states[0].state
	index, hash := state.Index(), state.Hash()
	p.change()
	entry := paused(t, p.b.all[0].term, false)
	p.change()
	p.stop()
	segments, _ := filepath.Glob(filepath.Join(p.dir, logFolder, "*.wal"))
	p.edit(segments[0], func(data []byte) []byte { data[bytes.Index(data, entry)+len(entry)-1] ^= 1; return data })
	text := p.openFails(t).Error()
	if !strings.Contains(text, fmt.Sprint("state up to entry ", index)) ||
		!strings.Contains(text, fmt.Sprint("lacks the changes up to entry ", index+2)) || p.salvaged().Hash() != hash {
		t.Errorf("says %q, and has saved the state %x, want %x", text, p.salvaged().Hash(), hash)
	}
}

func TestTheLogStaysBackToTheOlderSnapshot(t *testing.T) {
	t.Parallel()
	const entry = 1 << 20
	c, b := begin(t, 1, 1, false, func(cfg *Config) {
		cfg.tune = func(rc *raft.Config) { rc.SnapshotInterval = time.Hour }
	})
	log, written := c.servers[0].log, 0
	usual, most := int(logBytesKept(0)/entry), int(fallbackBytesKept(0)/entry)
	for _, step := range []struct{ entries, kept int }{{usual, 0}, {usual + 4, usual + 4}, {most + 1, usual}} {
		for range step.entries {
			written++
			b.all[0].entries = slices.Delete(b.all[0].entries, 0, max(0, len(b.all[0].entries)-1))
			b.write(fmt.Sprint(written, strings.Repeat(".", entry)))
		}
		if err := c.await("a compaction", log.compact); err != nil {
			t.Fatal(err)
		}
		first, _ := log.disk.FirstIndex()
		kept := int(log.raft.LastIndex() - first + 1)
		if (step.kept == 0 && first != 1) || (step.kept != 0 && kept != step.kept) {
			t.Errorf("after %d entries the log has %d from %d, want %d (0: all)", written, kept, first, step.kept)
		}
	}
}

func TestACopyIsKnownUntilItIsConfirmed(t *testing.T) {
	t.Parallel()
	p := newPatient(t, 3)
	backup := p.snapshots(1)
	if p.log.Copied() != 0 {
		t.Fatal("its own snapshot counts as a copy")
	}
	p.do("the restore", func() error { return restoreInto(t.Context(), p.log, &backup) })
	index, s := p.log.Copied(), p.c.servers[1]
	p.c.reaches("an installed snapshot", func() bool { return p.states[1].state.Index() >= restoreGap })
	for _, step := range []struct{ confirm, want uint64 }{{index - 1, index}, {index, 0}} {
		if err := s.log.Confirm(step.confirm); err != nil {
			t.Fatal(err)
		}
		s.stop()
		p.restart(s)
		if got := s.log.Copied(); got != step.want || index < restoreGap {
			t.Errorf("copied at %d and confirmed at %d: it says %d after a restart", index, step.confirm, got)
		}
	}
}
