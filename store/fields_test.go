package store

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A later version may add fields of any type; they are stepped over.
var laterFields = func() (b []byte) {
	b = protowire.AppendFixed32(protowire.AppendTag(b, 900, protowire.Fixed32Type), 1<<31)
	b = protowire.AppendFixed64(protowire.AppendTag(b, 901, protowire.Fixed64Type), 1<<63)
	b = protowire.AppendVarint(protowire.AppendTag(b, 902, protowire.VarintType), 1<<63)
	return protowire.AppendString(protowire.AppendTag(b, 903, protowire.BytesType), "later")
}()

func TestPeekAgreesWithDecode(t *testing.T) {
	number := rapid.OneOf(rapid.Int64(), rapid.Int64Range(-2, 200))
	rapid.Check(t, func(t *rapid.T) {
		x := &orrerypb.ExecutionRecord{
			Id:        7,
			JobName:   "name",
			DueNs:     number.Draw(t, "due"),
			CreatedNs: number.Draw(t, "created"),
			Outcome:   rapid.Uint32().Draw(t, "outcome"),
			StartedNs: number.Draw(t, "started"),
			ClosedNs:  number.Draw(t, "closed"),
		}
		var most uint64
		for _, n := range rapid.SliceOfN(rapid.Uint32(), 0, 4).Draw(t, "slots") {
			most = max(most, uint64(n))
			attempt := &orrerypb.AttemptRecord{N: 999_999, Result: &orrerypb.Result{Output: []byte("some\xffoutput")}}
			x.Slots = append(x.Slots, &orrerypb.SlotRecord{N: n, Attempts: []*orrerypb.AttemptRecord{attempt}})
		}
		x.ProtoReflect().SetUnknown(laterFields)
		record := records.Encode(x)
		for name, check := range map[string]struct{ got, want int64 }{
			"due":     {int64(peek.Number(record, field.ExecutionDue)), x.DueNs},
			"created": {int64(peek.Number(record, field.ExecutionCreated)), x.CreatedNs},
			"outcome": {int64(peek.Number(record, field.ExecutionOutcome)), int64(x.Outcome)},
			"started": {int64(peek.Number(record, field.ExecutionStarted)), x.StartedNs},
			"closed":  {int64(peek.Number(record, field.ExecutionClosed)), x.ClosedNs},
			"n":       {int64(peek.Max(record, field.ExecutionSlots, field.SlotN)), int64(most)},
		} {
			if check.got != check.want {
				t.Fatalf("peek sees %s %d; decoding sees %d", name, check.got, check.want)
			}
		}
	})
}

func TestPeekSeesTextsAndMaps(t *testing.T) {
	text := rapid.SampledFrom([]string{"", "a", "b", strings.Repeat("long", 100)})
	rapid.Check(t, func(t *rapid.T) {
		metadata := rapid.MapOf(text, text).Draw(t, "metadata")
		job := &orrerypb.Job{
			DisplayName: text.Draw(t, "display name"),
			Schedule:    text.Draw(t, "schedule"),
			Metadata:    metadata,
		}
		record := records.Encode(&orrerypb.JobRecord{Uid: 1, Job: job})
		inner := peek.Bytes(record, field.RecordJob)
		if got := peek.Bytes(inner, field.JobDisplayName); got != job.DisplayName {
			t.Fatalf("display name %q; want %q", got, job.DisplayName)
		}
		if got := peek.Bytes(inner, field.JobSchedule); got != job.Schedule {
			t.Fatalf("schedule %q; want %q", got, job.Schedule)
		}
		key := text.Draw(t, "key")
		got, ok := peek.Entry(inner, field.JobMetadata, key)
		if want, wantOK := metadata[key]; got != want || ok != wantOK {
			t.Fatalf("metadata[%q] = %q, %v; want %q, %v", key, got, ok, want, wantOK)
		}
	})
}
