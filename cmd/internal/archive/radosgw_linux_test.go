package archive_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// cephConfig is a cluster of one monitor and one disk in memory, on loopback and with as few placement
// groups as possible.
const cephConfig = `[global]
fsid = 7a1c0e52-3b0d-4c57-9a55-0f6f3f1f7c11
mon host = [v2:MONITOR]
public addr = 127.0.0.1
cluster addr = 127.0.0.1
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
run dir = DIR
crash dir = DIR
admin socket =
log file = DIR/$name.log
mon cluster log file = /dev/null
mon data = DIR/mon
mon data avail crit = 0
osd data = DIR/osd
osd objectstore = memstore
osd pool default size = 1
osd pool default pg num = 1
osd pool default pgp num = 1
osd pool default pg autoscale mode = off
osd crush chooseleaf type = 0
paxos propose interval = 0.05
rgw data = DIR
rgw frontends = beast endpoint=GATEWAY
rgw thread pool size = 16
rgw enable apis = s3
`

// startRadosgw runs Ceph's S3 server until the test ends, with the users owner and stranger, whose secret keys are
// their names followed by -secret. It returns the server's address.
func startRadosgw(t *testing.T) string {
	for _, program := range []string{"radosgw", "ceph-mon", "ceph-osd"} {
		if _, err := exec.LookPath(program); err != nil {
			longtest.Missing(t, "radosgw", "apt-get install radosgw ceph-mon ceph-osd")
		}
	}
	dir := t.TempDir()
	monitor := networktest.Address(t)
	gateway := networktest.Address(t)
	config := filepath.Join(dir, "ceph.conf")
	err := os.WriteFile(
		config,
		[]byte(strings.NewReplacer("DIR", dir, "MONITOR", monitor, "GATEWAY", gateway).Replace(cephConfig)),
		0o600,
	)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // generous, for a busy machine
	t.Cleanup(cancel)
	command := func(line string) *exec.Cmd {
		words := strings.Fields(line)
		cmd := exec.CommandContext(ctx, words[0], words[1:]...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "CEPH_CONF="+config)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		return cmd
	}
	run := func(line string) {
		if out, err := command(line).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
	start := func(line string) {
		var out bytes.Buffer
		cmd, ended := command(line), make(chan struct{})
		cmd.Stdout = &out
		cmd.Stderr = &out
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		go func() {
			defer close(ended)
			err := cmd.Wait()
			if ctx.Err() == nil {
				t.Errorf("%s has ended: %v\n%s", line, err, &out)
				cancel()
			}
		}()
		t.Cleanup(func() { <-ended })
	}
	if err := os.Mkdir(filepath.Join(dir, "osd"), 0o700); err != nil {
		t.Fatal(err)
	}
	const disk = "0b7d5a3e-6f52-4a43-8d0c-2d4f6f0e9a22"
	run("monmaptool --create --fsid 7a1c0e52-3b0d-4c57-9a55-0f6f3f1f7c11 --addv a [v2:" + monitor + "] monmap")
	run("ceph-mon --mkfs -i a --monmap monmap")
	start("ceph-mon -f -i a --public-addr v2:" + monitor)
	run("ceph osd new " + disk)
	run("ceph-osd --mkfs -i 0 --osd-uuid " + disk)
	start("ceph-osd -f -i 0")
	for _, user := range []string{"owner", "stranger"} {
		run(fmt.Sprintf(
			"radosgw-admin user create --uid %[1]s --display-name %[1]s --access-key %[1]s --secret-key %[1]s-secret",
			user,
		))
	}
	start("radosgw -f")
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		if conn, err := net.Dial("tcp", gateway); err == nil {
			conn.Close()
			return gateway
		}
	}
	t.Fatal("radosgw does not listen")
	return ""
}

// Unlike gofakes3, Ceph checks signatures, checksums and rights.
func TestRadosgwIsABucket_long(t *testing.T) {
	longtest.Only(t)
	address := startRadosgw(t)
	admin, err := minio.New(address, &minio.Options{Creds: credentials.NewStaticV4("owner", "owner-secret", "")})
	if err == nil {
		err = admin.MakeBucket(t.Context(), "history", minio.MakeBucketOptions{ObjectLocking: true})
	}
	if err != nil {
		t.Fatal(err)
	}
	as := func(user, secret, bucket string) archive.Bucket {
		setCredentials(t, "AWS_ACCESS_KEY_ID="+user, "AWS_SECRET_ACCESS_KEY="+secret)
		return open(t, archive.Location{URL: "s3://" + bucket + "/prod", Endpoint: "http://" + address})
	}
	b := as("owner", "owner-secret", "history")
	conform(t, b)
	long := strings.Repeat("fills a block ", 10_000)
	write(t,
		b,
		ended(1, 1, "a", march, march, long),
		ended(2, 2, "b", march, march, long),
		ended(3, 3, "c", march, march, long),
	)
	write(t, b, ended(4, 4, "b", march, march.AddDate(0, 1, 0), ""))
	p := search(t, b, archive.Query{Jobs: []string{"b"}, Limit: 5})
	if !slices.Equal(idsOf(p.Rows), []uint64{4, 2}) || p.Warnings() != nil {
		t.Errorf("got %v and %q", idsOf(p.Rows), p.Warnings())
	}
	// With object lock, each overwrite would leave a version that nobody can delete.
	locked := archive.Below(b, "locked")
	h := newHistory(t).grow(locked, 3, 3)
	h.want(archive.NewReader(locked), everything, h.idsWithout())
	versions := minio.ListObjectsOptions{Prefix: "prod/locked/", Recursive: true, WithVersions: true}
	for o := range admin.ListObjectsIter(t.Context(), "history", versions) {
		if o.Err != nil || !o.IsLatest {
			t.Errorf("%s has an older version: %v", o.Key, o.Err)
		}
	}
	policy := `{"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Principal": "*",
		"Action": ["s3:GetObject"], "Resource": "arn:aws:s3:::history/prod/locked/` + h.files[4] + `"}]}`
	if err := admin.SetBucketPolicy(t.Context(), "history", policy); err != nil {
		t.Fatal(err)
	}
	h.want(archive.NewReader(locked), everything, h.idsWithout(5), h.files[4]+" cannot be read")

	for cause, c := range map[string][3]string{
		"check AWS_SECRET_ACCESS_KEY": {"owner", "wrong", "history"},
		"check AWS_ACCESS_KEY_ID":     {"nobody", "wrong", "history"},
		"need s3:PutObject":           {"stranger", "stranger-secret", "history"},
		"the bucket does not exist":   {"owner", "owner-secret", "other"},
	} {
		_, err := archive.Check(t.Context(), as(c[0], c[1], c[2]), "s1")
		wantError(t, err, check.Unavailable, cause)
	}
}
