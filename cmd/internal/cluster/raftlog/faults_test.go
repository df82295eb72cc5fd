package raftlog

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/cmd/internal/convert"
)

var errUnread = errors.New("the disk does not read")

// unread is a disk that fails after a number of reads.
type unread struct{ left int }

func (u *unread) read() error {
	if u.left == 0 {
		return errUnread
	}
	u.left--
	return nil
}

type unreadLog struct {
	logFile
	*unread
}

func (u unreadLog) FirstIndex() (uint64, error) {
	if err := u.read(); err != nil {
		return 0, err
	}
	return u.logFile.FirstIndex()
}

func (u unreadLog) LastIndex() (uint64, error) {
	if err := u.read(); err != nil {
		return 0, err
	}
	return u.logFile.LastIndex()
}

func (u unreadLog) GetLog(index uint64, e *raft.Log) error {
	if err := u.read(); err != nil {
		return err
	}
	return u.logFile.GetLog(index, e)
}

func (u unreadLog) GetUint64(key []byte) (uint64, error) {
	if err := u.read(); err != nil {
		return 0, err
	}
	return u.logFile.GetUint64(key)
}

type unreadSnapshots struct {
	raft.SnapshotStore
	*unread
}

func (u unreadSnapshots) List() ([]*raft.SnapshotMeta, error) {
	if err := u.read(); err != nil {
		return nil, err
	}
	return u.SnapshotStore.List()
}

func (u unreadSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if err := u.read(); err != nil {
		return nil, nil, err
	}
	return u.SnapshotStore.Open(id)
}

// A read error is reported wherever it occurs, and never mistaken for missing data.
func TestReadErrorsAreReported(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, false, nil)
	s := c.servers[0]
	servers := raft.Configuration{Servers: []raft.Server{{ID: "s1", Address: raft.ServerAddress(s.address)}}}
	_, trans := raft.NewInmemTransport("")
	sink, err := s.kept.snapshots.Create(raft.SnapshotVersionMax, 1, 1, servers, 1, trans)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(sink.Close(), s.kept.StoreLogs([]*raft.Log{
		{Index: 2, Term: 1},
		{Index: 3, Term: 1, Type: raft.LogNoop},
	})); err != nil {
		t.Fatal(err)
	}
	disk := func(reads int) storage {
		u := &unread{reads}
		return newStorage(unreadLog{s.kept.logFile, u}, unreadSnapshots{s.kept.snapshots, u})
	}
	for what, try := range map[string]func(storage) error{
		"a server starts": func(disk storage) error {
			cfg := s.config()
			s.life = 0
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer listener.Close()
			cfg.Stream = &layer{Listener: listener, c: c}
			cfg.disk = func() (storage, error) { return disk, nil }
			l, err := Open(cfg)
			if err == nil {
				disk.logFile.(unreadLog).left = -1 // from here on it reads
				err = l.Close()
			}
			return err
		},
		"its configuration": func(disk storage) error {
			got, err := lastConfiguration(disk)
			if err == nil && len(got.Servers) != 1 {
				t.Errorf("the servers are %v", got.Servers)
			}
			return err
		},
		"a quorum is recovered": func(disk storage) error {
			replay := convert.NewReplay(t.Context(), slog.New(slog.DiscardHandler))
			defer replay.Close()
			if err := errors.Join(replay.Apply(convert.Entry{Index: 1, Term: 1}), replay.Apply(convert.Entry{Index: 2, Term: 1})); err != nil {
				t.Fatal(err)
			}
			whole, err := (&recoveryFSM{l: &Log{disk: disk}, replay: replay}).Snapshot()
			if err == nil {
				whole.Release()
			}
			return err
		},
	} {
		for reads := 0; ; reads++ {
			err := try(disk(reads))
			if err == nil {
				if reads < 2 {
					t.Errorf("%s: read %d times", what, reads)
				}
				break
			}
			if !strings.Contains(err.Error(), errUnread.Error()) || reads > 100 {
				t.Fatalf("%s: after %d reads: %v", what, reads, err)
			}
		}
	}
}
