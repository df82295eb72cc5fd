package archive

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A storage shows whose it is by marks: folders such as runs/identity/2-ID-WRITER/, of which the highest term counts.
// The name says it all, so one short listing reads them, also in cold storage, and nothing is ever replaced. The writer
// adds an object to its mark each day, so that the mark outlives rules that expire old objects.

const (
	// identityFolder lies among the rows: it moves with them, and a policy that lets a server write them covers it.
	identityFolder = RowsFolder + "identity/"

	// withdrawnSuffix ends a folder that voids the mark of that name, as nothing is deleted.
	withdrawnSuffix = ".withdrawn"

	markText = "Orrery recognizes its archive by the name of this folder. Copy it with the other objects.\n"
)

// Identity is [orrerypb.ArchiveIdentity] as a value. The zero value is none.
type Identity struct {
	ID     string // of the history: the cluster that began it
	Writer string // the cluster that writes
	Term   uint64 // from 1
}

// IdentityOf converts an identity, which may be nil.
func IdentityOf(i *orrerypb.ArchiveIdentity) Identity {
	return Identity{i.GetId(), i.GetWriter(), i.GetTerm()}
}

// Proto returns the identity as the state stores it.
func (i Identity) Proto() *orrerypb.ArchiveIdentity {
	return &orrerypb.ArchiveIdentity{Id: i.ID, Writer: i.Writer, Term: i.Term}
}

func (i Identity) mark() string { return fmt.Sprintf("%d-%s-%s", i.Term, i.ID, i.Writer) }

func parseMark(name string) (i Identity, ok bool) {
	term, rest, _ := strings.Cut(name, "-")
	i.Term, _ = strconv.ParseUint(term, 10, 32) // the comparison below finds errors
	i.ID, i.Writer, _ = strings.Cut(rest, "-")
	return i, i.mark() == name && !strings.HasSuffix(name, withdrawnSuffix)
}

// Marks are the identities that a storage shows and that were not withdrawn, in no order.
type Marks []Identity

// readMarks also returns the highest term that was ever claimed.
func readMarks(ctx context.Context, b Bucket) (marks Marks, lastTerm uint64, _ error) {
	listed, err := b.List(ctx, identityFolder)
	for _, o := range listed {
		i, ok := parseMark(strings.TrimSuffix(o.Name, "/"))
		if !ok {
			continue
		}
		lastTerm = max(lastTerm, i.Term)
		if !slices.ContainsFunc(listed, func(o Object) bool { return o.Name == i.mark()+withdrawnSuffix+"/" }) {
			marks = append(marks, i)
		}
	}
	return marks, lastTerm, err
}

// ShowsID reports whether a storage is known to have the history with an id, whichever cluster writes it now.
func ShowsID(ctx context.Context, b Bucket, id string) bool {
	marks, _, _ := readMarks(ctx, b) // none after an error
	return slices.ContainsFunc(marks.Current(), func(i Identity) bool { return i.ID == id })
}

// Current returns those of the highest term. There are several only if a [Claim] was interrupted, or archives were
// copied into each other.
func (m Marks) Current() Marks {
	var term uint64
	for _, i := range m {
		term = max(term, i.Term)
	}
	return slices.DeleteFunc(slices.Clone(m), func(i Identity) bool { return i.Term < term })
}

// admit returns the mark under which a cluster may use the storage at a URL, or why it may not. The mark is ahead of
// own while the state has yet to learn of a claim.
func (m Marks) admit(own Identity, url string) (Identity, error) {
	current := m.Current()
	for _, i := range current {
		if i.Writer == own.Writer && i.Term >= own.Term {
			return i, nil
		}
	}
	switch {
	case len(current) == 0:
		return Identity{}, Unmarked(check.Unavailable, url, Survey{}, Trace{})
	case current[0].ID != own.ID:
		return Identity{}, check.Errorf(check.Unavailable,
			"%s is not this cluster's archive, but that of cluster %s: check the mount or the endpoint, "+
				"or give orrery archive set another address", url, current[0].Writer)
	case current[0].Term < own.Term:
		return Identity{}, check.Errorf(check.Unavailable,
			"%s is an outdated copy of this cluster's archive: check the mount or the endpoint; "+
				"to continue in this copy, repeat orrery archive set with --take-over", url)
	}
	return Identity{}, TakenOver(check.Unavailable, url, current[0].Writer)
}

// Unmarked returns the error for a storage that should have the cluster's archive, and shows no identity. found is its
// survey for the trace t, or zero.
func Unmarked(code check.Code, url string, found Survey, t Trace) error {
	if found.HasHistory && !found.HasLatest && !t.WrittenAt.IsZero() {
		advice := "check the bucket, or copy the missing files into it"
		if strings.HasPrefix(url, "file:") {
			advice = "mount the share; if it is mounted, files may have been written while it was not: " +
				"copy all that is below the mount point on each server into it"
		}
		return check.Errorf(code, "%s has no identity, and lacks this cluster's latest file (%s): %s; "+
			"if that file is lost, repeat orrery archive set with --take-over", url, t.describe(), advice)
	}
	return check.Errorf(code, "%s is not this cluster's archive, as it has no identity: mount the share, "+
		"or check the bucket; if the archive is lost, repeat orrery archive set with --take-over", url)
}

// describe names the latest written file, as far as the state knows it.
func (t Trace) describe() string {
	switch {
	case t.LastFile != "":
		return t.LastFile
	case t.SealedAt.After(t.WrittenAt): // that is the time of the next file
		return fmt.Sprintf("written to %s at %s", RowsFolder, t.WrittenAt.UTC().Format(time.RFC3339))
	}
	return RowsFolder + "*/*/*/" + t.SealedAt.UTC().Format("20060102T150405Z") + "-*" + rowsSuffix
}

// TakenOver returns the error for an archive that another cluster continues.
func TakenOver(code check.Code, url, writer string) error {
	return check.Errorf(code, "cluster %s has taken over %s, so this cluster no longer uses it: "+
		"to take it back, repeat orrery archive set with --take-over; otherwise set another address", writer, url)
}

// Claim marks a storage in which the caller has seen some marks. Of clusters that claim at once, at most one succeeds:
// each writes before it looks for others. The rest get code Conflict. Other errors are those of [Bucket].
func Claim(ctx context.Context, b Bucket, as Identity, seen Marks) error {
	if err := putMark(ctx, b, as.mark(), time.Now()); err != nil {
		return err
	}
	marks, _, err := readMarks(ctx, b)
	rival := slices.IndexFunc(marks, func(i Identity) bool { return i.Writer != as.Writer && !slices.Contains(seen, i) })
	if rival < 0 {
		return err
	}
	if err := putMark(ctx, b, as.mark()+withdrawnSuffix, time.Now()); err != nil {
		return err
	}
	return check.Errorf(check.Conflict, "cluster %s was given this address at the same time: each needs its own",
		marks[rival].Writer)
}

func putMark(ctx context.Context, b Bucket, mark string, day time.Time) error {
	return b.Put(ctx, identityFolder+mark+"/"+day.UTC().Format(time.DateOnly), strings.NewReader(markText))
}
