package orrerytest

import (
	"bytes"
	"net/http"
	"os"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/store"
)

func TestUndecodableRecordsAreRefused_long(t *testing.T) {
	s := newSession(t)
	s.apply(chargeJob)
	s.do("job run charge --key inv-1 -p customer=1 --wait")
	intact, err := os.ReadFile(s.save())
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range []protoreflect.Name{"JobState", "JobRecord", "ExecutionRecord", "Booking", "AuditRecord"} {
		var damaged bytes.Buffer
		err := store.Rewrite(&damaged, bytes.NewReader(intact), func(record []byte, is protoreflect.MessageDescriptor) {
			if is.Name() == kind {
				copy(record, bytes.Repeat([]byte{0xff}, len(record)))
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		s.write("damaged", damaged.String())
		_, stderr, code := run(t, "", "snapshot", "inspect", s.dir+"/damaged")
		if code == 0 || !strings.Contains(stderr, "cannot be decoded") {
			t.Errorf("%s: inspect exits with %d: %s", kind, code, stderr)
		}
		for _, path := range []string{"/v1/snapshot:plan", "/v1/snapshot"} {
			got := s.status("POST", path, "Content-Type", "application/octet-stream", damaged.String())
			if got != http.StatusBadRequest {
				t.Errorf("%s: %s answers %d", kind, path, got)
			}
		}
	}
	s.do("booking get charge inv-1", "succeeded")
}
