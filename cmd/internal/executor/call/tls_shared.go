package call

import (
	"crypto/tls"
	"os"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
)

// poolKey identifies the calls that may share connections and TLS sessions. A server can tie a login to either.
type poolKey struct {
	task.TLS
	scope string // "": the job is not confined
}

// shared keeps what the calls with one [poolKey] share. The zero value is empty. It is safe for concurrent use.
type shared[V any] struct{ cache[poolKey, loaded[V]] }

// loaded is a value, and the TLS files from which it was made.
type loaded[V any] struct {
	value V
	files [3]os.FileInfo // nil: not set, or not visible to the supervisor
}

// of returns the value for a key, and creates it if necessary. A change to a TLS file leads to a new one.
func (s *shared[V]) of(key poolKey, create func(*tls.Config) V) (V, error) {
	var files [3]os.FileInfo
	for i, path := range [...]string{key.CertFile, key.KeyFile, key.CAFile} {
		if path != "" {
			files[i], _ = os.Stat(path) // Load reports errors
		}
	}
	isCurrent := func(l loaded[V]) bool { return slices.EqualFunc(l.files[:], files[:], isUnchanged) }
	found, err := s.get(key, isCurrent, func() (loaded[V], error) {
		config, err := key.Load()
		if err != nil {
			return loaded[V]{}, err
		}
		return loaded[V]{create(config), files}, nil
	})
	return found.value, err
}

func isUnchanged(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size() && a.Mode() == b.Mode()
}
