// Command converter turns the stored state of any release up to 1.3.0 into a finished snapshot of version 9. It is
// compiled inside the source tree of 1.3.0; see ../../../build.
//
//	converter convert|cut|trace SIZE INDEX TERM
//
// The standard input has a snapshot of SIZE bytes, and then the committed entries that follow it. SIZE is 0 if the log
// begins with its first entry. INDEX and TERM are the snapshot's place in the log, or 0 for a backup. An entry is its
// index, its term and its length as varints, and then its bytes.
//
// With convert, the snapshot goes to the standard output. With cut, which is for tests, it is not finished: it is the
// one that a server would have taken after the last entry. With trace, which is for recordings, the standard output
// gets what each entry has done instead: the state's hash after it, and the numbers of its answers and events, as
// varints; then the answers; and then each event with a RunAttempt, which is empty unless the event assigns an attempt.
// Each message begins with its length.
//
// The standard error has a report on each line:
//
//	dropped NANOS NAME   the replay lost a write of a job that was confirmed at this time
//	finished DONE TOTAL  so many jobs are finished
//
// Any other line is the cause of a failure.
package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func main() {
	debug.SetGCPercent(200) // collections are slow in WebAssembly

	var mode string
	var size, index, term uint64
	_, err := fmt.Sscan(strings.Join(os.Args[1:], " "), &mode, &size, &index, &term)
	if err == nil {
		err = run(mode, bufio.NewReaderSize(collecting{os.Stdin}, 64<<10), int64(size), index, term)
	}
	if err != nil {
		report(err)
		os.Exit(1)
	}
}

func run(mode string, in *bufio.Reader, size int64, index, term uint64) error {
	state, err := store.Open()
	switch {
	case err != nil, size == 0:
	case index == 0:
		err = state.Restore(io.LimitReader(in, size))
	default:
		err = state.RestoreAt(index, term, io.LimitReader(in, size))
	}
	if err != nil {
		return err
	}
	if mode == "trace" {
		out := bufio.NewWriter(os.Stdout)
		err := replay(state, in, func(answers []*orrerypb.Answer, events []*orrerypb.Event) {
			out.Write(traceOf(state, answers, events))
		})
		return errors.Join(err, out.Flush())
	}
	if err := replay(state, in, func([]*orrerypb.Answer, []*orrerypb.Event) {}); err != nil {
		return err
	}
	for _, d := range state.DroppedWrites() {
		report("dropped", d.AtNs, d.Job)
	}
	if mode != "cut" {
		err := state.Finish(func(done, total int) {
			report("finished", done, total)
			collect()
		})
		if err != nil {
			return err
		}
	}
	snapshot := state.Snapshot()
	defer snapshot.Close()
	_, err = snapshot.WriteTo(collecting{os.Stdout})
	return err
}

// replay applies entries as a server of 1.3.0 does.
func replay(state *store.State, in *bufio.Reader, applied func([]*orrerypb.Answer, []*orrerypb.Event)) error {
	for {
		index, term, entry, err := readEntry(in)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the entry after %d: %w", state.Index(), err)
		}
		applied(state.Apply(index, term, entry))
	}
}

func traceOf(state *store.State, answers []*orrerypb.Answer, events []*orrerypb.Event) (trace []byte) {
	for _, n := range []uint64{state.Hash(), uint64(len(answers)), uint64(len(events))} {
		trace = binary.AppendUvarint(trace, n)
	}
	for _, a := range answers {
		trace = protowire.AppendBytes(trace, wire.Marshal(a))
	}
	for _, e := range events {
		run := new(orrerypb.RunAttempt)
		if e.Kind == store.EventAttemptAssigned {
			for _, x := range state.Executions([]execution.ID{execution.ID(e.Execution)}) {
				run.Exclusive = x.Definition.Job.Delivery == job.DeliveryExclusive
				run.Date = x.Execution.Date
				if values, err := store.ValuesOf(&x.Definition.Job, x.Execution); err == nil {
					run.Params = wire.FromGiven(values.Given())
				}
			}
		}
		trace = protowire.AppendBytes(protowire.AppendBytes(trace, wire.Marshal(e)), wire.Marshal(run))
	}
	return trace
}

func readEntry(in *bufio.Reader) (index, term uint64, entry *orrerypb.Entry, err error) {
	var length uint64
	for _, n := range []*uint64{&index, &term, &length} {
		if *n, err = binary.ReadUvarint(in); err != nil {
			return 0, 0, nil, err
		}
	}
	data := make([]byte, length)
	if _, err := io.ReadFull(in, data); err != nil {
		return 0, 0, nil, err
	}
	entry, err = wire.DecodeEntry(data)
	return index, term, entry, err
}

func report(words ...any) { fmt.Fprintln(os.Stderr, words...) }

// collect completes a collection that is due. WebAssembly has one thread and no preemption, so the collector's own
// goroutine never runs, and the heap would grow until memory ends at 4 GiB.
func collect() {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(heap)
	if used, live := heap[0].Value.Uint64(), heap[1].Value.Uint64(); used > live+min(max(live, 32<<20), 768<<20) {
		runtime.GC()
	}
}

// collecting calls collect before each read and write.
type collecting struct{ file *os.File }

func (c collecting) Read(p []byte) (int, error) {
	collect()
	return c.file.Read(p)
}

func (c collecting) Write(p []byte) (int, error) {
	collect()
	return c.file.Write(p)
}
