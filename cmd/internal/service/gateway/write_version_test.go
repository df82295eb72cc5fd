package gateway

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestARequestThatCarriesItsCommandNeedsNoCase(t *testing.T) {
	body := &orrerypb.Dismiss{Job: "a"}
	kind, command := commandOf(&orrerypb.Request{Body: &orrerypb.Request_Dismiss{Dismiss: body}})
	if kind != "dismiss" || command.GetDismiss() != body {
		t.Errorf("got %q and %v", kind, command)
	}
}

func TestEachEarlierCheckHasACommand(t *testing.T) {
	for kind := range earlierChecks {
		r := new(orrerypb.Request)
		r.ProtoReflect().Mutable(requestBodies.Fields().ByName(kind))
		if _, command := commandOf(r); command == nil {
			t.Errorf("%s has no command", kind)
		}
	}
}

// The leader computes the commands of these requests, and an older leader would ignore a new field.
func TestNoComputedRequestGainsAFieldUnchecked(t *testing.T) {
	for request, want := range map[proto.Message]int{
		&orrerypb.PutJobRequest{}:        6, // the last one matters only to a leader that knows version 9
		&orrerypb.WriteJobsRequest{}:     3,
		&orrerypb.JobRequest{}:           2,
		&orrerypb.ToggleRequest{}:        4,
		&orrerypb.RunRequest{}:           4,
		&orrerypb.CancelRequest{}:        2,
		&orrerypb.PauseRequest{}:         2,
		&orrerypb.BackfillRequest{}:      3,
		&orrerypb.StartBackfillRequest{}: 14, // the last five matter only in a state of version 9
		&orrerypb.ClearHistoryRequest{}:  1,
		&orrerypb.BookRequest{}:          15,
		&orrerypb.RenameJobRequest{}:     3,
		&orrerypb.PingRequest{}:          9,
	} {
		described := request.ProtoReflect().Descriptor()
		if got := described.Fields().Len(); got != want {
			t.Errorf("%s has %d fields, not %d: translate the new one in commandBodyOf", described.Name(), got, want)
		}
	}
}
