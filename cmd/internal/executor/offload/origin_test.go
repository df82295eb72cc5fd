package offload

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/internal/check"
)

var remote = Origin{Member: "w1", Admission: 7}

// zeros returns the first range of an output of that many KiB.
func zeros(t *testing.T, kib int) (span, []byte) {
	var o object
	for range kib {
		o.add(spool.Record{Stream: spool.Stdout, At: time.Unix(1, 0), Data: make([]byte, 1<<10)}.From(o.to))
	}
	data, err := o.encode()
	if err != nil {
		t.Fatal(err)
	}
	return o.span, data
}

func TestARemoteWorkerWritesOnlyItsOwnOutput(t *testing.T) {
	const folder = "output/w1/42.0.1/"
	s, good := zeros(t, 1)
	longest, long := zeros(t, maxObject>>10)
	beyond := span{spool.MaxFile, spool.MaxFile + s.to}
	for why, c := range map[string]struct {
		name string
		data []byte
	}{
		"of another member":        {"output/w10/42.0.1/" + s.name(), good},
		"of another admission":     {"output/w1/remote-6/42.0.1/" + s.name(), good},
		"outside its folder":       {"output/w1/../" + s.name(), good},
		"rows":                     {"runs/index", good},
		"another spelling":         {"output/w1/042.0.1/" + s.name(), good},
		"any file":                 {folder + "index.html", good},
		"a mark with content":      {folder + droppedName, good},
		"not gzip":                 {folder + s.name(), []byte("text")},
		"beyond any output":        {folder + beyond.name(), good},
		"cut off":                  {folder + s.name(), good[:len(good)-1]},
		"more than its name says":  {folder + s.name(), long},
		"more after the last read": {folder + longest.name(), bytes.Repeat(long, 20)},
	} {
		if stored, err := remote.Policy().Accept(c.name, c.data); err == nil {
			t.Errorf("%s: stored as %s", why, stored)
		}
	}

	stored, err := remote.Policy().Accept(folder+s.name(), good)
	if err != nil {
		t.Fatal(err)
	}
	r := NewReader(t.TempDir(), &memory{objects: map[string][]byte{stored: good}})
	for on, want := range map[Origin]check.Code{remote: "", {"w1", 6}: check.NotFound, {"w1", 0}: check.NotFound} {
		if _, err := r.Open(t.Context(), on, id, Period{}, nil); check.CodeOf(err) != want {
			t.Errorf("the output of %v: got %v, want %q", on, err, want)
		}
	}
}

func TestWhatMembersMayNotRead(t *testing.T) {
	for caller, names := range map[Origin][]string{
		remote:         {"", root, remote.folder(), remote.folderOf(id) + droppedName, "runs/index", "snapshots/"},
		{Member: "w1"}: {"", "snapshots/"},
	} {
		for _, name := range names {
			w := httptest.NewRecorder()
			archive.NewRelayServer(nil).Serve(
				w, httptest.NewRequest("GET", archive.RelayPath+"?name="+name, nil), caller.Policy(),
			)
			if w.Code != http.StatusForbidden {
				t.Errorf("%v reads %q: %d", caller, name, w.Code)
			}
		}
	}
}

func TestAReaderGivesUpOnObjectsThatOnlyInflate(t *testing.T) {
	s, data := zeros(t, maxText>>10)
	data = bytes.Repeat(data, 100)
	m := &memory{objects: map[string][]byte{}}
	for i := range int64(1000) {
		m.objects[remote.folderOf(id)+span{i, s.to + i}.name()] = data
	}
	o, err := NewReader(t.TempDir(), m).Open(t.Context(), remote, id, Period{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	if m.gets > maxCopy/maxText+1 || !strings.Contains(o.Missing(), "is damaged") {
		t.Errorf("read %d objects, and says %q", m.gets, o.Missing())
	}
}
