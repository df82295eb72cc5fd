package snapshotfile

import (
	"fmt"
	"io"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Newer is the error for a snapshot of a later release whose checksums hold. It can be kept, but not restored.
type Newer struct {
	Cause   error // with the code Invalid
	Header  *orrerypb.SnapshotHeader
	Trailer *orrerypb.SnapshotTrailer
	Meta    *orrerypb.StateMeta // nil if the format is unknown
}

func (n *Newer) Error() string { return n.Cause.Error() }
func (n *Newer) Unwrap() error { return n.Cause }

// checkNewer reads the remaining frames of an unknown format. It returns a [*Newer] if they are intact.
func (r *Reader) checkNewer(h *orrerypb.SnapshotHeader, cause error) error {
	kind, body, err := r.Frame()
	for err == nil && kind != Trailer {
		kind, body, err = r.Frame()
	}
	trailer := new(orrerypb.SnapshotTrailer)
	if err == nil {
		err = proto.Unmarshal(body, trailer)
	}
	if err == nil {
		err = r.End()
	}
	if err != nil {
		return fmt.Errorf("%w, and it is not intact: %v", cause, err)
	}
	return &Newer{Cause: cause, Header: h, Trailer: trailer}
}

func writeFrame(w io.Writer, kind byte, m proto.Message) error {
	body, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	_, err = w.Write(AppendFrame(nil, kind, body))
	return err
}
