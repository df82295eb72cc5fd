package raftlog

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/convert"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// The Store cannot read the snapshots and entries of the releases up to 1.3.0. The log holds them back, and delivers the
// converted state in their place. Servers of those releases speak another protocol, so whichever side has the majority
// leads, and the servers may be restarted in any order:
//
//  1. A leader of this release commits its barrier. All former entries are now committed, and each server converts them.
//  2. Once the leader has succeeded, it commits the changeover: an entry at which the former releases stop. Until then
//     nothing keeps the cluster from returning to its release.
//  3. At that entry, each server gives the result to its Store, and takes a snapshot.
//
// Meanwhile the leader has a leadership without a state, in which it only renews leases.

// barrierMark begins the barriers of the releases that convert. Those of earlier ones begin with random bytes.
const barrierMark = "orrery10"

// justConverted is how long after a conversion a new leader is told of it. It allows for several elections.
const justConverted = time.Minute

var errNotConverted = errors.New("the state of the former release is not converted yet")

// conversion is the former data of a log on their way to the Store. Only raft's state machine uses it.
type conversion struct {
	converter *convert.Converter // nil: not started
	data      *convert.Data      // nil: nothing is held back
	result    *bytes.Buffer      // the snapshot that data convert to; nil: not computed
}

func (c *conversion) close() {
	if c.converter != nil {
		c.converter.Close()
	}
	*c = conversion{}
}

// prepareConversion starts the converter if the log begins with a former entry, so that it has compiled its code by the
// time that the servers have a leader. A log with a snapshot is seen to by [Log.restoreAny].
func (l *Log) prepareConversion() {
	for index := uint64(1); l.initialSnapshot == nil; index++ {
		var e raft.Log
		if l.disk.GetLog(index, &e) != nil {
			return
		}
		if data := content(&e); len(data) > 0 {
			if convert.IsFormerEntry(data) {
				l.holdBack(new(convert.Data))
			}
			return
		}
	}
}

// restoreAny gives a snapshot to the Store, or holds it back.
func (l *Log) restoreAny(meta *raft.SnapshotMeta, snapshot io.Reader) error {
	from := bufio.NewReader(snapshot)
	if !convert.IsFormerSnapshot(from) {
		return l.replaceFormer(meta, from)
	}
	data, err := convert.ReadData(meta.Index, meta.Term, from)
	if err == nil {
		l.holdBack(data)
	}
	return err
}

func (l *Log) holdBack(data *convert.Data) {
	c := &l.conversion
	if c.converter == nil {
		l.log.Info("the state is of an earlier release: it is converted once most servers run this one")
		c.converter = convert.Start()
	}
	c.data, c.result = data, nil
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holdsFormer = true
	l.leadWithoutState()
}

// deliverAny is [Log.deliverEntry] for the entries of every release.
func (l *Log) deliverAny(e *raft.Log) bool {
	if !l.awaitReady() {
		return false
	}
	c, data := &l.conversion, content(e)
	var err error
	switch {
	case convert.IsFormerEntry(data):
		if c.data == nil {
			l.holdBack(new(convert.Data))
		}
		c.data.Entries = append(c.data.Entries, convert.Entry{Index: e.Index, Term: e.Term, Content: data})
		c.result = nil
	case c.data == nil:
		return l.deliverEntry(e)
	case len(data) > 0:
		if err = l.changeOver(e); err == nil {
			return l.deliverEntry(e)
		}
	case bytes.HasPrefix(e.Extensions, []byte(barrierMark)):
		err = l.convert()
	}
	if err != nil {
		l.fail(fmt.Errorf("%w; the stored state is unchanged", err))
		<-l.ctx.Done()
	}
	return err == nil
}

// convert computes the result for the data that are held back, unless it is known.
func (l *Log) convert() error {
	c := &l.conversion
	if c.result != nil {
		return nil
	}
	l.mu.Lock()
	if l.convertingSince.IsZero() {
		l.convertingSince = time.Now()
	}
	l.mu.Unlock()
	state, err := c.converter.Convert(l.ctx, c.data, l.log)
	if err != nil {
		return err
	}
	defer state.Close()
	_, c.result = restorable(state)
	return nil
}

// proposeChangeover ends the former log, if this server has just converted it as the leader.
func (l *Log) proposeChangeover() error {
	if !l.Converts() {
		return nil
	}
	entry := wire.Marshal(&orrerypb.Entry{NeedsVersion: store.FirstVersion, Term: l.raft.CurrentTerm()})
	return l.do(l.ctx, func() error { return l.raft.Apply(entry, 0).Error() })
}

// changeOver gives the Store the converted state as of the entry before e.
func (l *Log) changeOver(e *raft.Log) error {
	if err := l.convert(); err != nil {
		return err
	}
	if err := l.replaceFormer(&raft.SnapshotMeta{Index: e.Index - 1, Term: e.Term}, l.conversion.result); err != nil {
		return err
	}
	l.all.Go(func() { // until then, a restart converts again
		for l.do(l.ctx, func() error { return l.raft.Snapshot().Error() }) != nil && l.sleep(time.Second) {
		}
	})
	return nil
}

// replaceFormer gives a snapshot of this release to the Store, and drops whatever was held back.
func (l *Log) replaceFormer(meta *raft.SnapshotMeta, from io.Reader) error {
	if err := l.restore(meta, from); err != nil || l.conversion.data == nil {
		return err
	}
	l.conversion.close()
	l.mu.Lock()
	l.holdsFormer, l.convertedAt, l.barrier = false, time.Now(), nil
	l.loseLeadership()
	l.mu.Unlock()
	if l.raft.State() == raft.Leader {
		l.campaign() // the members have sessions in this term, which the actors have forgotten
	}
	return nil
}

// leadWithoutState announces a leadership whose barrier has to wait for a conversion. l.mu must be held.
func (l *Log) leadWithoutState() {
	if l.holdsFormer && l.barrier != nil && l.term == 0 {
		l.term = l.barrierTerm
		l.deliver(actors.StoreName, store.LeadershipGained{Term: l.term, Converting: true})
	}
}

// sinceConversion returns [store.LeadershipGained.Converted]. l.mu must be held.
func (l *Log) sinceConversion() time.Duration {
	if l.convertingSince.IsZero() || time.Since(l.convertedAt) > justConverted {
		return 0
	}
	return time.Since(l.convertingSince)
}

// Converts reports whether this server has the state of an earlier release, and waits for its conversion.
func (l *Log) Converts() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.holdsFormer
}
