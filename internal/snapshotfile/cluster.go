package snapshotfile

import (
	"io"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// ClusterOf returns the id of the cluster that a snapshot names, or "" if it names none or cannot be read.
func ClusterOf(from io.Reader) string {
	var h orrerypb.SnapshotHeader
	_ = NewReader(from).ReadHeader(&h) // h stays empty
	return h.Cluster
}

// NameCluster copies a snapshot, and writes the id of its cluster into the header. It checks nothing after the header.
// Errors are those of [Reader], or of w.
func NameCluster(w io.Writer, from io.Reader, cluster string) error {
	r, h := NewReader(from), new(orrerypb.SnapshotHeader)
	if err := r.ReadHeader(h); err != nil {
		return err
	}
	h.Cluster = cluster
	if err := writeFrame(w, Header, h); err != nil {
		return err
	}
	_, err := io.Copy(w, r.from)
	return err
}
