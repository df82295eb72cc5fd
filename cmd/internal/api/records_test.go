package api_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// testdata/records.json shows what clients see of every field of each record.
func TestRecordsReachClients_golden(t *testing.T) {
	const path = "testdata/records.json"
	shown := map[string]any{
		"audit":                    api.FromAudit(full(&orrerypb.AuditRecord{})),
		"secret":                   api.FromSecret(full(&orrerypb.SecretView{})),
		"secret, unused":           api.FromSecret(&orrerypb.SecretView{}),
		"event":                    api.FromEvent(full(&orrerypb.Event{})),
		"event without an attempt": api.FromEvent(&orrerypb.Event{Execution: 7}),
		"event, empty":             api.FromEvent(&orrerypb.Event{}),
		"job":                      api.FromView(full(&orrerypb.JobView{})),
		"job, redacted":            api.FromViewRedacted(full(&orrerypb.JobView{})),
		"now":                      api.NowOf(full(&orrerypb.JobView{}), full(&orrerypb.JobRuns{})),
		"runs without all times": api.FromRuns([]*orrerypb.Run{
			{Id: 7, StartedNs: 1e9},
			{Id: 8, ClosedNs: 1e9},
			{Id: 9, State: uint32(execution.StateClosed), Outcome: uint32(execution.OutcomeFailed)},
		}),
	}
	shown["job, empty"] = api.FromView(&orrerypb.JobView{})
	for status := placement.MemberAlive; status <= placement.MemberLeft; status++ {
		m := api.Member{}
		m.SetStatus(status)
		shown[fmt.Sprintf("member status %d", status)] = fmt.Sprint(m.Status, " ", m.StatusText)
	}
	for outcome := execution.OutcomeSucceeded; outcome <= execution.OutcomeSkipped; outcome++ {
		shown["status of a job that last "+outcome.String()] = api.FromView(&orrerypb.JobView{
			State: &orrerypb.JobState{LastOutcome: uint32(outcome)},
		}).Status
	}
	for _, state := range []execution.State{execution.StateBackoff, execution.StateCancelling, execution.StateClosed} {
		r := full(&orrerypb.ExecutionRecord{})
		r.State = uint32(state)
		r.Slots[0].State = uint32(state)
		if state == execution.StateCancelling {
			r.Slots[0].Attempts[0] = &orrerypb.AttemptRecord{N: 1, AssignedNs: 7e9}
		}
		shown["execution, "+state.String()] = api.FromExecution(r)
	}
	waits := full(&orrerypb.ExecutionRecord{})
	waits.State = uint32(execution.StateQueued)
	waits.Slots = nil
	shown["execution that waits for other jobs"] = api.FromExecution(waits)
	waits.WaitsFor = nil
	shown["execution that waits for a member"] = api.FromExecution(waits)
	waits.Ready = false
	shown["execution that waits in a backfill"] = api.FromExecution(waits)
	waits.Backfill = 0
	shown["execution that waits its turn"] = api.FromExecution(waits)
	got, err := json.MarshalIndent(shown, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	got = append(got, '\n')
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(string(got), "\n")); diff != "" {
		t.Errorf("rewrite %s with -update if this is meant (-want +got):\n%s", path, diff)
	}
}

func TestCountsAreAdded(t *testing.T) {
	got := api.DigestCounts{1, 2, 3, 4, 5}
	got.Add(api.DigestCounts{10, 20, 30, 40, 50})
	if got != (api.DigestCounts{11, 22, 33, 44, 55}) {
		t.Errorf("%+v", got)
	}
}

// full sets every field to its name or number; times are in seconds.
func full[M proto.Message](m M) M {
	fill(m.ProtoReflect())
	return m
}

func fill(m protoreflect.Message) {
	for i := range m.Descriptor().Fields().Len() {
		field := m.Descriptor().Fields().Get(i)
		switch {
		case field.Message() == m.Descriptor(): // it would never end
		case field.IsMap():
			all := m.Mutable(field).Map()
			all.Set(protoreflect.ValueOfString("key").MapKey(), sample(field.MapValue(), all.NewValue()))
		case field.IsList():
			all := m.Mutable(field).List()
			all.Append(sample(field, all.NewElement()))
		default:
			m.Set(field, sample(field, m.NewField(field)))
		}
	}
}

func sample(field protoreflect.FieldDescriptor, empty protoreflect.Value) protoreflect.Value {
	n := int(field.Number())
	switch field.Kind() {
	case protoreflect.MessageKind:
		fill(empty.Message())
		return empty
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(string(field.Name()))
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes([]byte(field.Name()))
	case protoreflect.BoolKind:
		return protoreflect.ValueOfBool(true)
	case protoreflect.Uint32Kind: // the first non-default value of an enumeration
		return protoreflect.ValueOfUint32(1)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return protoreflect.ValueOfUint64(uint64(n))
	case protoreflect.Int32Kind, protoreflect.Sint32Kind:
		return protoreflect.ValueOfInt32(int32(n))
	case protoreflect.Int64Kind, protoreflect.Sint64Kind:
		if strings.HasSuffix(string(field.Name()), "_ns") {
			n *= 1e9
		}
		return protoreflect.ValueOfInt64(int64(n))
	}
	panic(fmt.Sprintf("api: no sample of %v", field.Kind()))
}
