package proto

import (
	"bytes"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// An author's run needs no feature: release 1.1.0 stores it as an unknown field, and so has the same state.
func TestAnAuthorsRunIsEncodedLikeAnUnknownField(t *testing.T) {
	run := &orrerypb.PipelineRun{Actor: "anna", Id: "1", Commit: "c"}
	known := &orrerypb.Author{Who: "shop/deploy", Way: "pipeline", Proxy: 1, Run: run}
	unknown := &orrerypb.Author{Who: "shop/deploy", Way: "pipeline", Proxy: 1}
	unknown.ProtoReflect().SetUnknown(Marshal(&orrerypb.Author{Run: run}))
	if got, want := Marshal(known), Marshal(unknown); !bytes.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}
