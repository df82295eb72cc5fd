package raftlog

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/store"
)

// during is a backup that calls a function when it is first read.
type during struct {
	*bytes.Reader
	do func()
}

func (d *during) Read(b []byte) (int, error) {
	if d.do != nil {
		d.do()
		d.do = nil
	}
	return d.Reader.Read(b)
}

// Reading a large backup makes the leader lag, so its Dispatcher asks for a handover.
func TestARestoreOutlastsAHandover(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 3, 3, false, func(cfg *Config) { cfg.tune = steady })
	states := b.withStates(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	lead := b.leader()
	log, done := c.servers[lead].log, make(chan error, 1)
	b.setPaused(t, states, true)
	go func() {
		var backup bytes.Buffer
		err := log.Backup(ctx, &backup)
		done <- errors.Join(
			err, restoreInto(ctx, log, &during{bytes.NewReader(backup.Bytes()), log.TransferLeadership}),
		)
	}()
	c.reaches("the end of the restore", func() bool { return len(done) == 1 })
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// The second of two concurrent restores is refused, as both would choose the same index.
func TestConcurrentRestores(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 1, 1, false, nil)
	states := b.withStates(t) // fails at an entry that does not follow the restored state
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	b.setPaused(t, states, true)
	log, done := c.servers[0].log, make(chan error, 1)
	var backup bytes.Buffer
	go func() { done <- log.Backup(ctx, &backup) }()
	c.reaches("the backup", func() bool { return len(done) == 1 })
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	var other error
	go func() {
		done <- restoreInto(ctx, log, &during{bytes.NewReader(backup.Bytes()), func() {
			other = restoreInto(ctx, log, bytes.NewReader(backup.Bytes()))
		}})
	}()
	c.reaches("the end of both", func() bool { return len(done) == 1 })
	if err := <-done; err != nil || check.CodeOf(other) != check.Unavailable {
		t.Errorf("restores at once: %v and %v, want one alone to be refused", err, other)
	}
	b.setPaused(t, states, false)
	b.setPaused(t, states, true)
}

// TestNothingIsCommittedDuringARestore: a due time that fired then would fire again in the restored state.
func TestNothingIsCommittedDuringARestore(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 1, 1, false, nil)
	b.leader()
	empty, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer empty.Close()
	var backup bytes.Buffer
	if _, err := empty.Snapshot().WriteTo(&backup); err != nil {
		t.Fatal(err)
	}
	log := c.servers[0].log
	book := b.all[0]
	done := make(chan error, 1)
	book.pieces = func() ([]byte, bool) { // the restore reads the current state, which is invalid
		log.Propose(7, book.term, []byte("too late"))
		return []byte("state"), true
	}
	go func() { done <- restoreInto(t.Context(), log, &backup) }()
	c.reaches("the end of the restore", func() bool { return len(done) == 1 })
	if err := <-done; err == nil {
		t.Fatal("the restore has not failed")
	}
	b.write("after a failed restore")
	if book.has("too late") || !slices.Contains(book.failed, store.ProposalFailed{Seq: 7}) {
		t.Errorf("the entry was not refused: %v", book.failed)
	}
}

func TestPeersFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), peersFile)
	read := func(data string) (raft.Configuration, error) {
		if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		return readPeers(path, "s1", "10.0.0.1:6868")
	}
	want := []raft.Server{{ID: "s1", Address: "10.0.0.1:6868"}, {ID: "s2", Address: "s2:6868", Suffrage: raft.Nonvoter}}
	got, err := read("\ufeff[\r\n  {\"id\": \"s1\", \"address\": \"10.0.0.1:6868\"},\r\n  {\"id\": \"s2\", \"address\": \"s2:6868\", \"non_voter\": true}\r\n]\r\n")
	if diff := cmp.Diff(want, got.Servers); err != nil || diff != "" {
		t.Errorf("saved by Windows: %v\n%s", err, diff)
	}
	for name, c := range map[string]struct{ data, want string }{
		"another server's": {`[{"id": "s2", "address": "10.0.0.2:6868"}]`, `this server, "s1", is missing`},
		"nobody":           {`[]`, `this server, "s1", is missing`},
		"no port": {
			`[{"id": "s1", "address": "10.0.0.1"}]`, `"s1" has the invalid address "10.0.0.1"`,
		},
		"no id": {`[{"address": "10.0.0.1:6868"}]`, "server 1 has no id"},
		"twice": {
			`[{"id": "s1", "address": "a:1"}, {"id": "s1", "address": "b:1"}]`, `"s1" is listed twice`,
		},
		"nothing": {"", `this server, "s1", is missing`},
		"only addresses": {
			`["10.0.0.1:6868"]`, `line 1, column 2: [0]: "10.0.0.1:6868": expected fields such as id: value`,
		},
		"a wrong text and a good one": {`["10.0.0.1:6868"] [{"id": "s1", "address": "a:1"}]`, "line 1, column"},
		"no vote":                     {`[{"id": "s1", "address": "a:1", "non_voter": true}]`, "no server is a voter"},
		"a misspelt field": {
			`[{"id": "s1", "adress": "a:1"}]`, `line 1, column 15: unknown field "adress": did you mean address?`,
		},
		"cut short": {`[{"id": "s1"`, "unexpected end"},
	} {
		_, err := read(c.data)
		if check.CodeOf(err) != check.Invalid ||
			!strings.Contains(err.Error(), c.want) ||
			!strings.HasSuffix(err.Error(), `such as [{"address":"10.0.0.1:6868","id":"s1"}]`) {
			t.Errorf("%s: %v\nwant %s, and what to write", name, err, c.want)
		}
	}
}

// restoreInto restores a snapshot on the default terms.
func restoreInto(ctx context.Context, l *Log, snapshot io.Reader) error {
	_, err := l.Restore(ctx, snapshot, Terms{})
	return err
}
