package archive_test

import (
	"compress/gzip"
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// writesOnce holds storage that forbids overwriting to the contract of Bucket.
func writesOnce(t *testing.T, b archive.Bucket) {
	put(t, b, "once", "first")
	put(t, b, "once", "first")
	wantError(t, b.Put(t.Context(), "once", strings.NewReader("other")), check.Conflict, "exists with other content")
	for _, unlinked := range []bool{false, true} {
		b := archive.Below(b, fmt.Sprint(unlinked))
		for range 2 {
			h := (&history{t: t, unlinked: unlinked}).grow(b, 3, 3)
			h.want(archive.NewReader(b), everything, h.idsWithout())
		}
	}
}

func TestABucketThatForbidsOverwritingIsWritten(t *testing.T) {
	for _, lock := range archivetest.Locks {
		t.Run(string(lock), func(t *testing.T) {
			s := archivetest.Start(t)
			s.ForbidOverwriting(lock)
			writesOnce(t, s.Bucket)
			put(t, open(t, s.Location), "once", "first") // as after a restart
		})
	}
}

func TestAFileMayBeStoredInAnotherEncoding(t *testing.T) {
	elsewhere, row := openFolder(t, t.TempDir()), ended(1, 1, "a", march, march, "")
	name := write(t, elsewhere, row)
	var other strings.Builder
	packer, _ := gzip.NewWriterLevel(&other, gzip.NoCompression)
	packer.Write(unpacked(t, elsewhere, name))
	packer.Close()
	s := archivetest.Start(t)
	s.ForbidOverwriting(archivetest.DemandCondition)
	put(t, s.Bucket, name, other.String())
	write(t, s.Bucket, row)
	newHistory(t).want(archive.NewReader(s.Bucket), everything, []uint64{1})
	err := archive.WriteRows(t.Context(), s.Bucket, name, []*orrerypb.ArchiveRow{ended(1, 2, "a", march, march, "")})
	wantError(t, err, check.Conflict, "exists with other content")
}

func TestOneRefusedObjectStopsNeitherReadsNorWrites(t *testing.T) {
	for cause, refuse := range map[string]func(*archivetest.Server, string){
		"cold storage": (*archivetest.Server).Freeze, "access denied": (*archivetest.Server).Forbid,
	} {
		s := archivetest.Start(t)
		s.ForbidOverwriting(archivetest.DenyExisting)
		h := newHistory(t).grow(s.Bucket, 3, 2)
		for i, index := range []string{"runs/index-000002", "runs/2027/03/03/index-000003"} {
			refuse(s, index)
			h.want(archive.NewReader(s.Bucket), everything, h.idsWithout(), index)
			h.add(s.Bucket, marchAt(3, 2+i))
			h.want(archive.NewReader(s.Bucket), everything, h.idsWithout())
		}
		refuse(s, h.files[4])
		h.want(archive.NewReader(s.Bucket), everything, h.idsWithout(5), cause)
		newHistory(t).grow(s.Bucket, 3, 2) // repeats the write of that file
		refuse(s, "runs/2027/03/03/index-000004")
		h.add(s.Bucket, marchAt(3, 4))
		h.want(archive.NewReader(s.Bucket), everything, h.idsWithout(5), h.files[4])
		h.want(archive.NewReader(s.Bucket), archive.Query{Limit: 9, From: marchAt(3, 3)}, []uint64{9, 8})
		s.Allow(h.files[4])
		h.add(s.Bucket, marchAt(3, 5))
		h.want(archive.NewReader(s.Bucket), everything, h.idsWithout())
	}
}

func TestABucketIsReachedByItsHostName(t *testing.T) {
	l, n := archivetest.Start(t).DemandVirtualHosts()
	by := func(addressing string) archive.Bucket {
		l.Addressing = addressing
		b, err := archive.Open(l, n)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	conform(t, by("virtual"))
	_, err := by("path").List(t.Context(), "")
	wantError(t, err, check.Unavailable, "set the addressing to virtual")
}

func TestWritesAskForTheEncryptionOfTheLocation(t *testing.T) {
	for _, c := range []struct{ sse, key string }{{"AES256", ""}, {"aws:kms", ""}, {"aws:kms", "alias/orrery"}} {
		s := archivetest.Start(t)
		s.DemandEncryption(c.sse, c.key)
		wantError(t, s.Bucket.Put(t.Context(), "a", strings.NewReader("a")), check.Unavailable, "check --sse")
		l := s.Location
		l.SSE, l.SSEKMSKeyID = c.sse, c.key
		conform(t, open(t, l))
	}
}

func TestARefusalKeepsTheReasonOfTheServer(t *testing.T) {
	s := archivetest.Start(t)
	s.DemandEncryption("aws:kms", "alias/orrery")
	l := s.Location
	l.SSE = "aws:kms"
	err := open(t, l).Put(t.Context(), "a", strings.NewReader("a"))
	wantError(t, err, check.Unavailable, "not authorized to perform: kms:GenerateDataKey")
	if strings.Contains(err.Error(), "s3:PutObject") {
		t.Errorf("it blames another right: %v", err)
	}
}

func TestAnInvalidEncryptionIsRefused(t *testing.T) {
	for want, l := range map[string]archive.Location{
		"expected AES256 or aws:kms": {URL: "s3://history", SSE: "kms"},
		"set sse to aws:kms":         {URL: "s3://history", SSE: "AES256", SSEKMSKeyID: "k"},
		"alias or ARN":               {URL: "s3://history", SSE: "aws:kms", SSEKMSKeyID: "k\n"},
		"a folder has none":          {URL: "file:///mnt", SSE: "AES256"},
	} {
		wantError(t, l.Validate(), check.Invalid, want)
	}
}
