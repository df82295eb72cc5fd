package call

import "sync"

// maxCached bounds a cache. Jobs have a handful of different TLS options and patterns, in some dozen scopes.
const maxCached = 256

// cache keeps what is costly to make for each call. The zero value is empty. It is safe for concurrent use.
type cache[K comparable, V any] struct {
	mu     sync.Mutex
	values map[K]V
}

// get returns the value of a key. If there is none that is current, it loads one, which may displace any other.
// Errors are not kept.
func (c *cache[K, V]) get(key K, isCurrent func(V) bool, load func() (V, error)) (V, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if value, ok := c.values[key]; ok && isCurrent(value) {
		return value, nil
	}
	delete(c.values, key)
	value, err := load()
	if err != nil {
		return value, err
	}
	if c.values == nil {
		c.values = map[K]V{}
	}
	for other := range c.values {
		if len(c.values) < maxCached {
			break
		}
		delete(c.values, other)
	}
	c.values[key] = value
	return value, nil
}
