package archive_test

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive/archivetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/internal/check"
)

func open(t testing.TB, l archive.Location) archive.Bucket {
	t.Helper()
	b, err := archive.Open(l, network.System())
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func openFolder(t testing.TB, dir string) archive.Bucket {
	return open(t, archive.Location{URL: "file://" + dir})
}

func put(t testing.TB, b archive.Bucket, name, text string) {
	t.Helper()
	if err := b.Put(t.Context(), name, strings.NewReader(text)); err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, code check.Code, text string) {
	t.Helper()
	if check.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v (%s), want %s with %q", err, check.CodeOf(err), code, text)
	}
}

// conform holds a kind of storage to the contract of Bucket.
func conform(t *testing.T, all archive.Bucket) {
	ctx, b := t.Context(), archive.Below(all, "c1")
	const odd = "a/zürich +1=%20&:.gz"
	for _, o := range [][2]string{
		{"a/b/c", "deep"}, {odd, "first"}, {odd, "second"}, {"a/empty", ""}, {"ab", "beside"},
	} {
		put(t, b, o[0], o[1])
	}
	if data, err := archive.Read(ctx, all, "c1/"+odd, 6); string(data) != "second" {
		t.Errorf("read %q, %v", data, err)
	}
	for folder, want := range map[string][]archive.Object{
		"": {{"a/", 0}, {"ab", 6}}, "a/": {{"b/", 0}, {"empty", 0}, {odd[2:], 6}}, "none/": nil,
	} {
		if got, err := b.List(ctx, folder); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q lists %v, %v, want %v", folder, got, err, want)
		}
	}
	for offset, want := range map[int64]string{1: "eco", 4: "nd", 9: ""} {
		part, err := b.GetRange(ctx, odd, offset, 3)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(part); string(got) != want || err != nil || part.Close() != nil {
			t.Errorf("from %d: %q, %v, want %q", offset, got, err, want)
		}
	}
	_, err := archive.Read(ctx, b, odd, 5)
	wantError(t, err, check.Invalid, "larger than 5 bytes")
	_, err = b.Get(ctx, "a/none")
	wantError(t, err, check.NotFound, "c1/a/none does not exist")
	for _, name := range []string{"", "../x", "a//b", "/a", "a/.part"} {
		wantError(t, b.Put(ctx, name, strings.NewReader("")), check.Invalid, "invalid name")
	}
	written, err := archive.Check(ctx, b, "s1")
	if same, _ := archive.Shares(ctx, b, "s1", written); err != nil || !same {
		t.Errorf("check: %v, shared: %v", err, same)
	}
	if same, err := archive.Shares(ctx, archive.Below(all, "c2"), "s1", written); err != nil || same {
		t.Errorf("another folder: %v, shared: %v", err, same)
	}
}

func TestAFolderIsABucket(t *testing.T) { conform(t, openFolder(t, t.TempDir())) }
func TestS3IsABucket(t *testing.T)      { conform(t, archivetest.Start(t).Bucket) }

func TestCheckGivesTheCause(t *testing.T) {
	s := archivetest.Start(t)
	denying := archivetest.Start(t)
	closed := archivetest.Start(t)
	denying.Refuse(http.StatusForbidden)
	other := s.Location
	other.URL = "s3://other"
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	closed.Close()
	for cause, l := range map[string]archive.Location{
		"the bucket does not exist":     other,
		"need s3:PutObject":             denying.Location,
		"connection refused":            closed.Location,
		"does not exist: create or mou": {URL: "file://" + file + "s"},
		"is not a folder":               {URL: "file://" + file},
	} {
		_, err := archive.Check(t.Context(), open(t, l), "s1")
		wantError(t, err, check.Unavailable, cause)
	}
}

func TestAFolderThatIsGoneIsNotEmpty(t *testing.T) {
	b := openFolder(t, filepath.Join(t.TempDir(), "unmounted"))
	_, err := b.Get(t.Context(), "a")
	wantError(t, err, check.Unavailable, "mount it")
	_, err = b.List(t.Context(), "runs/")
	wantError(t, err, check.Unavailable, "mount it")
}

func TestCallsToAHangingServerEndWithTheirContext(t *testing.T) {
	s := archivetest.Start(t)
	s.Hang()
	for _, call := range []func(context.Context) error{
		func(ctx context.Context) error { return s.Bucket.Put(ctx, "a", strings.NewReader("a")) },
		func(ctx context.Context) error { _, err := s.Bucket.Get(ctx, "a"); return err },
		func(ctx context.Context) error { _, err := s.Bucket.List(ctx, ""); return err },
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		wantError(t, call(ctx), check.Unavailable, "no answer in time")
		cancel()
	}
	s.Resume()
	put(t, s.Bucket, "b", "b")
	if !slices.Contains(s.Names(), "b") {
		t.Errorf("it holds %v", s.Names())
	}
}

func TestALocationIsValidated(t *testing.T) {
	for want, l := range map[string]archive.Location{
		"url: missing":                        {},
		"expected s3://BUCKET/PREFIX or file": {URL: "/mnt/orrery"},
		"three slashes":                       {URL: "file://mnt/orrery"},
		"endpoint: a folder has none":         {URL: "file:///mnt", Endpoint: "http://localhost"},
		"region: a folder has none":           {URL: "file:///mnt", Region: "eu"},
		"invalid bucket name":                 {URL: "s3://localhost:9000/bucket"},
		"invalid prefix":                      {URL: "s3://bucket/a/../b"},
		"url: must not hold credentials":      {URL: "s3://key:hunter2/x@bucket"},
		"endpoint: must not hold credentials": {URL: "s3://bucket", Endpoint: "https://key:hunter2@localhost"},
		"must not have a query":               {URL: "s3://bucket?secret=hunter2"},
		"without a path":                      {URL: "s3://bucket", Endpoint: "https://localhost/bucket"},
		"expected https://HOST":               {URL: "s3://bucket", Endpoint: "localhost:9000"},
		"such as eu-central-1":                {URL: "s3://bucket", Region: "eu central"},
		"expected at most 512":                {URL: "s3://bucket/" + strings.Repeat("a", 512)},
	} {
		err := l.Validate()
		wantError(t, err, check.Invalid, want)
		if err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%v repeats the password", err)
		}
	}
	for _, url := range []string{"s3://bucket", "s3://bucket/a/b/", "file:///mnt/a@b"} {
		if err := (archive.Location{URL: url}).Validate(); err != nil {
			t.Error(err)
		}
	}
}
