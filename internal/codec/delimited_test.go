package codec

import (
	"bufio"
	"bytes"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The tests of single messages are in cmd/internal/lab/codecgen, which sees all generated code.

func TestStreamsAreThoseOfProtodelim(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		buffer := rapid.SampledFrom([]int{16, 200, 4096}).Draw(t, "buffer")
		var ours, theirs bytes.Buffer
		w := bufio.NewWriterSize(&ours, buffer)
		for _, length := range rapid.SliceOf(rapid.IntRange(0, 300)).Draw(t, "lengths") {
			letter := rapid.SampledFrom([]string{"a", "b", "\xff"}).Draw(t, "letter")
			m := &orrerypb.Job{Name: strings.Repeat(letter, length)}
			_, wantErr := protodelim.MarshalTo(&theirs, m)
			if err := WriteDelimited(w, m); fmt.Sprint(err) != fmt.Sprint(wantErr) {
				t.Fatalf("got %v, want %v", err, wantErr)
			}
		}
		if err := w.Flush(); err != nil || ours.String() != theirs.String() {
			t.Fatalf("wrote %q, %v; want %q", &ours, err, &theirs)
		}

		garbage := rapid.SliceOf(rapid.Byte()).Draw(t, "garbage")
		ours.Write(garbage)
		theirs.Write(garbage)
		limit := rapid.SampledFrom([]int{1000, 100, 3}).Draw(t, "limit")
		for r := bufio.NewReaderSize(&ours, buffer); ; {
			got, want := &orrerypb.Job{}, &orrerypb.Job{}
			wantErr := protodelim.UnmarshalOptions{MaxSize: int64(limit)}.UnmarshalFrom(&theirs, want)
			err := ReadDelimited(r, got, limit)
			if !proto.Equal(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
				t.Fatalf("read %v, %v; want %v, %v", got, err, want, wantErr)
			}
			if err != nil {
				return
			}
		}
	})
}
