package supervisor

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/durable"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Dir returns the directory of a member's supervisor by number. All releases look for the
// first one at the same path; the others are below it.
func Dir(dataDir string, number int) string {
	dir := filepath.Join(dataDir, "supervisor")
	if number > 1 {
		dir = filepath.Join(dir, strconv.Itoa(number))
	}
	return dir
}

// Dirs returns the directory of a member's first supervisor, and those of the others that it has had.
func Dirs(dataDir string) []string {
	dirs := []string{Dir(dataDir, 1)}
	entries, _ := os.ReadDir(dirs[0]) // it may never have had one
	for _, entry := range entries {
		if number, err := strconv.Atoi(entry.Name()); err == nil {
			dirs = append(dirs, Dir(dataDir, number))
		}
	}
	return dirs
}

// The files in a supervisor's directory.
const (
	lockFile    = "lock"
	socketFile  = "socket"
	journalFile = "journal"
	logFile     = "log"
)

// SpoolDir returns the directory for the output of a member's attempts.
func SpoolDir(dataDir string) string { return filepath.Join(dataDir, "spool") }

// journal stores what the next supervisor needs: the results of ended attempts that the agent has not
// forgotten yet, and the process groups or the state of running attempts. It is a sequence of records,
// each with its length and checksum, and is rewritten when most of them are obsolete.
//
// Results are synced before recordEnd returns; concurrent ones share a sync. The rest is only
// needed until the machine reboots, and need not survive a power loss.
type journal struct {
	path string

	// Found when the journal was opened.
	found    []*supervisorpb.Held     // by fence
	previous *supervisorpb.Life       // of the previous supervisor; nil: there was none
	groups   []*supervisorpb.Group    // of attempts without a recorded end
	detached []*supervisorpb.Detached // those whose result has no time have not ended

	mu               sync.Mutex
	file             *os.File
	current          *supervisorpb.Life
	records          map[orrery.Fence]fenceRecords // the content of a rewritten file
	size             int64
	rewrittenSize    int64 // the size after the last rewrite
	waiting          []chan error
	processesWaiting int           // results of processes in waiting
	syncNow          chan struct{} // ends the wait for syncInterval
	syncing          bool
	synced           time.Time // when the latest sync started
}

// fenceRecords are the current records for one fence. An ended attempt may still have running
// processors, in their own process group.
type fenceRecords struct {
	ended *supervisorpb.Note
	group *supervisorpb.Note // started after the end

	detached *supervisorpb.Note // stays until the fence is forgotten
}

// maxRecord is far above the size of any attempt with its result.
const maxRecord = 64 << 20

// rewriteAt is the size of obsolete records that a journal may contain: a second's worth on a
// busy member.
const rewriteAt = 4 << 20

var checksums = crc32.MakeTable(crc32.Castagnoli)

// openJournal reads a journal and prepares to rewrite its current records. Reading stops at a
// torn record: nothing after it was reported to anyone.
func openJournal(path string, now *supervisorpb.Life) (*journal, error) {
	j := &journal{path: path, current: now, syncNow: make(chan struct{}, 1), records: map[orrery.Fence]fenceRecords{}}
	if err := j.read(); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	for _, fence := range slices.Sorted(maps.Keys(j.records)) {
		if ended := j.records[fence].ended; ended != nil {
			result := ended.GetEnded().GetEnded()
			if d := j.records[fence].detached; d != nil {
				j.detached = append(j.detached, d.GetDetached())
			} else if result.GetFinishedNs() == 0 {
				result.FinishedNs = wire.Nanos(time.Now())
			}
			j.found = append(j.found, ended.GetEnded())
		}
		if group := j.records[fence].group; group != nil {
			j.groups = append(j.groups, group.GetGroup())
		}
	}
	return j, nil
}

func (j *journal) read() error {
	f, err := os.Open(j.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	r := bufio.NewReader(f)
	for {
		record, err := readRecord(r)
		if err != nil {
			return nil // the end, or a torn record
		}
		if life := record.GetLife(); life != nil {
			j.previous = life
		}
		j.apply(record)
	}
}

// apply updates the state in memory.
func (j *journal) apply(record *supervisorpb.Note) {
	switch body := record.GetBody().(type) {
	case *supervisorpb.Note_Group:
		j.updateRecords(orrery.Fence(body.Group.GetFence()), func(r *fenceRecords) { r.group = record })
	case *supervisorpb.Note_Ended:
		j.updateRecords(FenceOf(body.Ended), func(r *fenceRecords) {
			r.ended = record
			r.group = nil
		})
	case *supervisorpb.Note_Detached:
		j.updateRecords(orrery.Fence(body.Detached.GetFence()), func(r *fenceRecords) { r.detached = record })
	case *supervisorpb.Note_Forget:
		delete(j.records, orrery.Fence(body.Forget.GetFence()))
	}
}

func (j *journal) updateRecords(fence orrery.Fence, f func(*fenceRecords)) {
	r := j.records[fence]
	f(&r)
	j.records[fence] = r
}

func readRecord(r io.Reader) (*supervisorpb.Note, error) {
	var h [8]byte
	if _, err := io.ReadFull(r, h[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(h[:])
	if n > maxRecord {
		return nil, errors.New("too long")
	}
	var b bytes.Buffer // grows with the data, not to the claimed length
	if _, err := io.CopyN(&b, r, int64(n)); err != nil {
		return nil, err
	}
	if crc32.Checksum(b.Bytes(), checksums) != binary.BigEndian.Uint32(h[4:]) {
		return nil, errors.New("wrong checksum")
	}
	record := &supervisorpb.Note{}
	return record, proto.Unmarshal(b.Bytes(), record)
}

func appendRecord(to []byte, record *supervisorpb.Note) ([]byte, error) {
	b, err := proto.Marshal(record)
	if err != nil {
		return to, err
	}
	to = binary.BigEndian.AppendUint32(to, uint32(len(b)))
	to = binary.BigEndian.AppendUint32(to, crc32.Checksum(b, checksums))
	return append(to, b...), nil
}

// reset rewrites the file. Call it once before adding records, when the found process groups are
// gone.
func (j *journal) reset() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	for fence, n := range j.records {
		if n.ended == nil {
			delete(j.records, fence)
		} else {
			j.records[fence] = fenceRecords{ended: n.ended, detached: n.detached}
		}
	}
	return j.rewrite()
}

// renew recreates a deleted file.
func (j *journal) renew() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.rewrite()
}

// rewrite replaces the file with one that only has current records. On an error the old one
// stays.
func (j *journal) rewrite() error {
	all := []*supervisorpb.Note{{Body: &supervisorpb.Note_Life{Life: j.current}}}
	for _, fence := range slices.Sorted(maps.Keys(j.records)) {
		r := j.records[fence]
		all = append(all, r.ended, r.group, r.detached)
	}
	var b []byte
	var err error
	for _, record := range all {
		if err == nil && record != nil {
			b, err = appendRecord(b, record)
		}
	}
	if err != nil {
		return err
	}
	f, err := os.OpenFile(j.path+".new", os.O_CREATE|os.O_TRUNC|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("write journal: %w", err)
	}
	_, err = f.Write(b)
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = os.Rename(f.Name(), j.path)
	}
	if err == nil {
		err = durable.SyncFolder(filepath.Dir(j.path))
	}
	if err != nil {
		f.Close()
		return fmt.Errorf("write journal: %w", err)
	}
	if j.file != nil {
		j.file.Close()
	}
	j.file = f
	j.size = int64(len(b))
	j.rewrittenSize = int64(len(b))
	return nil
}

// add appends a record for a fence.
func (j *journal) add(record *supervisorpb.Note) error {
	j.apply(record)
	b, err := appendRecord(nil, record)
	if err != nil {
		return err
	}
	n, err := j.file.Write(b)
	if err != nil {
		_ = j.file.Truncate(j.size) // a partial record would hide later ones
		return fmt.Errorf("write journal: %w", err)
	}
	j.size += int64(n)
	return nil
}

// recordGroup records the process group of an attempt.
func (j *journal) recordGroup(fence orrery.Fence, pgid int) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.add(&supervisorpb.Note{
		Body: &supervisorpb.Note_Group{Group: &supervisorpb.Group{Fence: uint64(fence), Pgid: int64(pgid)}},
	})
}

// recordStart records an attempt that is about to start as lost. That result stands if the
// supervisor dies before it records another.
func (j *journal) recordStart(run *orrerypb.RunAttempt) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.add(&supervisorpb.Note{Body: &supervisorpb.Note_Ended{Ended: Lost(run)}})
}

// recordDetached records the state of a detached attempt. The first record is synced soon, since the
// attempt must be cleaned up even after a power loss. Syncs also compact the file.
func (j *journal) recordDetached(d *supervisorpb.Detached) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.records[orrery.Fence(d.GetFence())].detached == nil || j.size > rewriteAt {
		j.syncSoon()
	}
	return j.add(&supervisorpb.Note{Body: &supervisorpb.Note_Detached{Detached: d}})
}

// Lost returns the result of an attempt whose supervisor died.
func Lost(run *orrerypb.RunAttempt) *supervisorpb.Held {
	return &supervisorpb.Held{Run: run, Ended: wire.FromResult(orrery.Result{
		Reason: orrery.ReasonRestarted, Output: []byte("killed: " + describeReason(orrery.ReasonRestarted) + "\n"),
	})}
}

// forget records that a result is no longer needed.
func (j *journal) forget(fence orrery.Fence) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.add(&supervisorpb.Note{
		Body: &supervisorpb.Note_Forget{Forget: &supervisorpb.Forget{Fence: uint64(fence)}},
	})
}

// recordEnd durably records a result. It replaces an earlier one.
func (j *journal) recordEnd(h *supervisorpb.Held) error {
	j.mu.Lock()
	if err := j.add(&supervisorpb.Note{Body: &supervisorpb.Note_Ended{Ended: h}}); err != nil {
		j.mu.Unlock()
		return err
	}
	done := j.syncSoon()
	if !orrery.IsCall(h.GetRun().GetExecutor()) {
		j.processesWaiting++
		if j.processesWaiting == syncBatch {
			j.syncNow <- struct{}{}
		}
	}
	j.mu.Unlock()
	return <-done
}

// syncSoon schedules a sync, and returns where its result will be sent. mu must be held.
func (j *journal) syncSoon() <-chan error {
	done := make(chan error, 1)
	j.waiting = append(j.waiting, done)
	if !j.syncing {
		j.syncing = true
		go j.sync()
	}
	return done
}

// syncInterval is the usual time between two syncs. Results are less urgent than due times:
// under load they share syncs, which leaves the disk to the raft log.
const syncInterval = 20 * time.Millisecond

// syncBatch is how many results of processes are synced without waiting for syncInterval: half of a
// member's default slots. Each attempt holds its slot of the member until its result is reported, so in
// a burst the cores would idle.
var syncBatch = 2 * runtime.NumCPU()

// sync syncs while there are waiting callers. Others may add records in the meantime.
func (j *journal) sync() {
	j.mu.Lock()
	defer j.mu.Unlock()
	for len(j.waiting) > 0 {
		if left := syncInterval - time.Since(j.synced); left > 0 {
			j.mu.Unlock()
			select {
			case <-time.After(left):
			case <-j.syncNow:
			}
			j.mu.Lock()
		}
		select {
		case <-j.syncNow: // for this sync
		default:
		}
		j.synced = time.Now()
		waiting := j.waiting
		j.waiting = nil
		j.processesWaiting = 0
		var err error
		rewritten := false
		if j.size > rewriteAt && j.size > 4*j.rewrittenSize {
			rewritten = j.rewrite() == nil
		}
		if !rewritten {
			// If the disk is full, keep using the old file.
			file := j.file
			j.mu.Unlock()
			err = file.Sync()
			j.mu.Lock()
		}
		for _, done := range waiting {
			done <- err
		}
	}
	j.syncing = false
}

func (j *journal) close() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.file.Close()
}

// agentsFile lists the boot id and then the incarnations of the member's agents since that boot.
// Supervisors record each attempt before it starts, so an attempt that was assigned to one of
// these agents and is in no journal never started. A power loss may drop unsynced records, but it
// also changes the boot id.
const agentsFile = "agents"

// maxAgents is how many incarnations the file keeps: the newest.
const maxAgents = 100

// RecordAgent adds an agent to the file and returns the earlier agents. After an error, fewer agents are known.
func RecordAgent(dataDir, start string, incarnation uint64) (former []uint64) {
	path := filepath.Join(Dir(dataDir, 1), agentsFile)
	if start == "" {
		ForgetAgents(dataDir)
		return nil
	}
	if file, err := os.ReadFile(path); err == nil {
		former = readAgents(string(file), start)
	}
	all := append(slices.Clone(former), incarnation)
	var b bytes.Buffer
	fmt.Fprintln(&b, start)
	for _, agent := range all[max(0, len(all)-maxAgents):] {
		fmt.Fprintln(&b, agent)
	}
	if err := os.WriteFile(path+".new", b.Bytes(), 0o600); err != nil || os.Rename(path+".new", path) != nil {
		ForgetAgents(dataDir)
	}
	return former
}

// readAgents returns the agents in a file if they belong to this boot.
func readAgents(file, start string) (agents []uint64) {
	first, rest, _ := strings.Cut(file, "\n")
	if first != start {
		return nil
	}
	for _, line := range strings.Fields(rest) {
		var agent uint64
		if _, err := fmt.Sscan(line, &agent); err != nil {
			return nil
		}
		agents = append(agents, agent)
	}
	return agents
}

// ForgetAgents deletes the file of agents, when the journals may be incomplete.
func ForgetAgents(dataDir string) { _ = os.Remove(filepath.Join(Dir(dataDir, 1), agentsFile)) }
