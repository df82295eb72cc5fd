package disk

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/netsim/worldtest"
)

// machine is a clock with timers for one disk, and records the results of writes.
type machine struct {
	worldtest.Clock
	disk    *Disk
	results []string // "NAME" for a success, "NAME: ERROR" for a failure
}

func newMachine(seed uint64, config Config) *machine {
	m := &machine{}
	m.disk = New(m, netsim.Stream(seed, "disk"), config)
	return m
}

// settle lets all syncs end.
func (m *machine) settle() { m.Pass(time.Minute) }

// write writes one batch, given as "key=value" and "-key", and records the result under its name.
func (m *machine) write(name string, records ...string) {
	m.disk.Write(batch(records...), func(err string) {
		if err != "" {
			name += ": " + err
		}
		m.results = append(m.results, name)
	})
}

func batch(records ...string) []Record {
	var all []Record
	for _, r := range records {
		if key, ok := strings.CutPrefix(r, "-"); ok {
			all = append(all, Record{Key: key, Delete: true})
			continue
		}
		key, value, _ := strings.Cut(r, "=")
		all = append(all, Record{Key: key, Value: []byte(value)})
	}
	return all
}

// content renders what a boot would find: "a=1 b=2".
func (m *machine) content(prefix string) string {
	var b []string
	for _, r := range m.disk.Records(prefix) {
		if r.Delete {
			b = append(b, "deleted!")
		}
		b = append(b, fmt.Sprintf("%s=%s", r.Key, r.Value))
	}
	return strings.Join(b, " ")
}

// render is content for a model of the disk.
func render(model map[string]string) string {
	var b []string
	for _, key := range slices.Sorted(maps.Keys(model)) {
		b = append(b, key+"="+model[key])
	}
	return strings.Join(b, " ")
}

func want(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %q, want %q", what, got, want)
	}
}
