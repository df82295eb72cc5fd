package notify

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ledger keeps what receivers were told about the incidents that are open for them. Its methods may be called
// concurrently.
type ledger interface {
	receivers(ctx context.Context) ([]string, error)
	read(ctx context.Context, receiver string) ([]*orrerypb.Told, error)
	write(ctx context.Context, record *orrerypb.RecordTold) error
}

// stateLedger is the ledger in the cluster's state.
type stateLedger struct{ sender *Sender }

func (l stateLedger) receivers(ctx context.Context) ([]string, error) {
	response, err := l.sender.status(ctx, &orrerypb.StatusRequest{ToldReceivers: true})
	return response.GetToldReceivers(), err
}

func (l stateLedger) read(ctx context.Context, receiver string) ([]*orrerypb.Told, error) {
	response, err := l.sender.status(ctx, &orrerypb.StatusRequest{ToldTo: receiver})
	return response.GetTold(), err
}

func (l stateLedger) write(ctx context.Context, record *orrerypb.RecordTold) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	self := l.sender.cfg.Self
	_, err := l.sender.read(ctx, &orrerypb.Request{
		Author: &orrerypb.Author{Who: self, Member: self, Admin: true},
		Body:   &orrerypb.Request_RecordTold{RecordTold: record},
	})
	return err
}

// localLedger is a ledger that only this server has. It serves where the state cannot, which is without a leader.
type localLedger struct {
	mu   sync.Mutex
	told map[string]toldSet // by receiver

	save func([]*orrerypb.RecordTold) // nil: it is only in memory
}

// toldSet has the incidents of one receiver, by id. In an overlay, nil stands for one that has ended.
type toldSet map[string]*orrerypb.Told

func (set toldSet) sorted() (all []*orrerypb.Told) {
	for _, id := range slices.Sorted(maps.Keys(set)) {
		if set[id] != nil {
			all = append(all, set[id])
		}
	}
	return all
}

func newLocalLedger(saved []*orrerypb.RecordTold, save func([]*orrerypb.RecordTold)) *localLedger {
	l := &localLedger{told: map[string]toldSet{}, save: save}
	for _, record := range saved {
		l.apply(record)
	}
	return l
}

func (l *localLedger) receivers(context.Context) ([]string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.told)), nil
}

func (l *localLedger) read(_ context.Context, receiver string) ([]*orrerypb.Told, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.told[receiver].sorted(), nil
}

func (l *localLedger) write(_ context.Context, record *orrerypb.RecordTold) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.apply(record)
	if l.save == nil {
		return nil
	}
	var all []*orrerypb.RecordTold
	for _, receiver := range slices.Sorted(maps.Keys(l.told)) {
		all = append(all, &orrerypb.RecordTold{Receiver: receiver, Open: l.told[receiver].sorted()})
	}
	l.save(all)
	return nil
}

func (l *localLedger) apply(record *orrerypb.RecordTold) {
	set := l.told[record.Receiver]
	if set == nil {
		set = toldSet{}
		l.told[record.Receiver] = set
	}
	for _, id := range record.Ended {
		delete(set, id)
	}
	for _, told := range record.Open {
		set[told.Incident] = told
	}
	if len(set) == 0 {
		delete(l.told, record.Receiver)
	}
}

// unstored has the changes that a receiver has taken, and its ledger has not. A leader whose disks are full can then still
// say so, and says it once. The zero value is empty.
type unstored struct{ set toldSet }

// maxStoredAtOnce bounds the incidents in one command to about 100 KB.
const maxStoredAtOnce = 2 * alertsPerRequest

// read returns what a receiver was told, whether or not that is stored.
func (u *unstored) read(ctx context.Context, l ledger, receiver string) ([]*orrerypb.Told, error) {
	u.write(ctx, l, receiver, nil)
	stored, err := l.read(ctx, receiver)
	if err != nil {
		return nil, fmt.Errorf("read what was sent: %w", err)
	}
	all := toldSet{}
	for _, told := range stored {
		all[told.Incident] = told
	}
	maps.Copy(all, u.set)
	return all.sorted(), nil
}

// write adds changes, and tries to store them with earlier ones. What fails is tried again by the next call.
func (u *unstored) write(ctx context.Context, l ledger, receiver string, changes []incident.Change) {
	if u.set == nil {
		u.set = toldSet{}
	}
	for _, change := range changes {
		u.set[change.ID()] = change.Told
	}
	for ids := range slices.Chunk(slices.Sorted(maps.Keys(u.set)), maxStoredAtOnce) {
		record := &orrerypb.RecordTold{Receiver: receiver}
		for _, id := range ids {
			if u.set[id] == nil {
				record.Ended = append(record.Ended, id)
			} else {
				record.Open = append(record.Open, u.set[id])
			}
		}
		if l.write(ctx, record) != nil {
			return
		}
		for _, id := range ids {
			delete(u.set, id)
		}
	}
}
