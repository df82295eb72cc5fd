package snapshot

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

func TestASnapshotThatIsWrongIsNotFinished(t *testing.T) {
	content := kv.OpenBare()
	content.Update(func(t *kv.Tx) { t.Put("a", "1") })
	w := NewWriter(content, Point{Index: 1, Term: 1}, Bugs{})
	defer w.Close()
	w.whole.Hash++ // as if a change had gone past the cut
	defer func() {
		if text, _ := recover().(string); !strings.HasPrefix(text, "store: snapshot of index 1 has ") {
			t.Errorf("panic %q; want one that says what differs", text)
		}
	}()
	w.Next(1 << 20)
}
