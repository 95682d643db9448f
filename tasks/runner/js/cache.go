package js

import "sync"

// The limits of a cache. The compiled programs use memory in addition to that of their sources.
const (
	maxPrograms    = 256
	maxSourceBytes = 16 << 20
)

// cache stores the results of Compile, including errors, by source. When it is full, it is emptied.
type cache struct {
	mu      sync.Mutex // guards the fields below; not held while compiling
	results map[string]func() (*Program, error)
	bytes   int // total length of the sources
}

// get returns the compiled source. If several callers need a new source at the same time, one of
// them compiles it and the others wait.
func (c *cache) get(source string) (*Program, error) {
	c.mu.Lock()
	compile := c.results[source]
	if compile == nil {
		full := len(c.results) == maxPrograms || c.bytes+len(source) > maxSourceBytes
		if c.results == nil || full {
			c.results = make(map[string]func() (*Program, error))
			c.bytes = 0
		}

		compile = sync.OnceValues(func() (*Program, error) { return Compile(source) })
		c.results[source] = compile
		c.bytes += len(source)
	}
	c.mu.Unlock()

	return compile()
}
