package call

import (
	"os"
	"regexp"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/call/httppool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
)

// httpExecutor is the http executor. It has what calls share. The zero value is ready for use.
type httpExecutor struct {
	pools    cache[poolKey, loadedPool]
	patterns cache[string, *regexp.Regexp]
}

// poolKey identifies the calls that may share connections and TLS sessions. A server can tie a login to either.
type poolKey struct {
	task.TLS
	scope string // "": the job is not confined
}

// loadedPool is a pool, and the TLS files from which it was made.
type loadedPool struct {
	pool  *httppool.Pool
	files [3]os.FileInfo // nil: not set, or not visible to the supervisor
}

// pool returns the pool for a key. A change to a TLS file leads to a new one.
func (c *httpExecutor) pool(key poolKey) (*httppool.Pool, error) {
	var files [3]os.FileInfo
	for i, path := range [...]string{key.CertFile, key.KeyFile, key.CAFile} {
		if path != "" {
			files[i], _ = os.Stat(path) // Load reports errors
		}
	}
	isCurrent := func(p loadedPool) bool { return slices.EqualFunc(p.files[:], files[:], isUnchanged) }
	loaded, err := c.pools.get(key, isCurrent, func() (loadedPool, error) {
		config, err := key.Load()
		if err != nil {
			return loadedPool{}, err
		}
		return loadedPool{pool: httppool.New(config), files: files}, nil
	})
	return loaded.pool, err
}

func isUnchanged(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size() && a.Mode() == b.Mode()
}

// expectBody returns that option compiled; nil: it is not set, or o has an error.
func (c *httpExecutor) expectBody(o *orrery.OptionValues) *regexp.Regexp {
	if !o.Has("expectBody") {
		return nil
	}
	always := func(*regexp.Regexp) bool { return true }
	pattern, _ := c.patterns.get(o.Text("expectBody"), always, func() (*regexp.Regexp, error) {
		return o.Regexp("expectBody"), o.Err()
	})
	return pattern
}
