package codec

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// typical returns the messages of an HTTP call: its order, an entry with fifty results, and its closed record.
func typical() []proto.Message {
	const now, id = 1_800_000_000_000_000_000, 1 << 20
	attempt := &orrerypb.AttemptRef{Execution: id, N: 1, Fence: id}
	result := &orrerypb.Result{Succeeded: true, StartedNs: now, FinishedNs: now, Output: []byte("200 OK")}
	finish := &orrerypb.Finish{}
	for range 50 {
		finish.Items = append(finish.Items, &orrerypb.FinishItem{Attempt: attempt, Result: result, Member: "m1"})
	}
	slot := &orrerypb.SlotRecord{State: 3, Outcome: 1, N: 1, Member: "m1", Incarnation: now, Fence: id}
	slot.Attempts = []*orrerypb.AttemptRecord{
		{N: 1, Member: "m1", Fence: id, AssignedNs: now, EndedNs: now, Outcome: 1, Result: result},
	}
	return []proto.Message{
		&orrerypb.RunAttempt{
			Term: 2, Session: 1, Incarnation: now, Attempt: attempt, Job: "job-1000", Uid: 1000, DueNs: now,
			Executor: "http", ExecutorConfig: map[string]string{"method": "POST", "url": "https://example.com/hook"},
		},
		&orrerypb.Entry{Term: 2, Commands: []*orrerypb.Command{{Body: &orrerypb.Command_Finish{Finish: finish}}}},
		&orrerypb.ExecutionRecord{
			Id: id, Uid: 1000, JobVersion: 1, JobName: "job-1000", DueNs: now, CreatedNs: now, State: 3, Outcome: 1,
			StartedNs: now, ClosedNs: now, ClosedIndex: id, Slots: []*orrerypb.SlotRecord{slot},
		},
	}
}

// BenchmarkCodec measures the generated code beside the library.
func BenchmarkCodec(b *testing.B) {
	for _, m := range typical() {
		encoded, _ := Marshal(m)
		into := Clone(m)
		run := func(name string, step func()) {
			b.Run(string(proto.MessageName(m).Name())+"/"+name, func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					step()
				}
			})
		}
		run("Marshal/library", func() { _, _ = deterministic.Marshal(m) })
		run("Marshal/generated", func() { _, _ = Marshal(m) })
		run("Unmarshal/library", func() { _ = proto.Unmarshal(encoded, into) })
		run("Unmarshal/generated", func() { _ = Unmarshal(encoded, into) })
		run("Clone/library", func() { into = proto.Clone(m) })
		run("Clone/generated", func() { into = Clone(m) })
	}
}
