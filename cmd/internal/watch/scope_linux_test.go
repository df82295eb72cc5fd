package watch

import (
	"os"
	"testing"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAFolderIsReadAsTheUserOfTheScope(t *testing.T) {
	t.Parallel()
	longtest.NeedRoot(t)
	dir := must(os.MkdirTemp("", "orrery-scope-"))
	defer os.RemoveAll(dir)
	must(0, os.WriteFile(dir+"/a.csv", nil, 0o644))
	must(0, os.Chown(dir, 65534, 65534)) // only nobody may enter
	answers := make(chan any, 1)
	s := New(Config{Dir: t.TempDir(), RunAs: "nobody,daemon", Deliver: func(msg any) { answers <- msg }})
	for ref, user := range []string{"nobody", "daemon", "bin"} {
		s.Scan(uint64(ref), dir+"/*.csv", &orrerypb.Confinement{Scope: "shop", User: user})
		got := (<-answers).(actors.Scanned)
		if (len(got.Files) == 1) != (user == "nobody") || (got.Err == "") != (user == "nobody") {
			t.Errorf("%s: %+v", user, got)
		}
	}
}
