package agent

import "sync"

// ballastBytes is how much garbage may accumulate in addition to Go's own limit, which is the size
// of the live heap. An agent has a live heap of a few MiB, and when it is busy with small tasks it
// would collect garbage some forty times a second, which takes a third of its time.
const ballastBytes = 12 << 20

// ballast returns a buffer that counts as live heap, and so delays garbage collection. The buffer
// is never touched, so it takes no physical memory.
var ballast = sync.OnceValue(func() []byte { return make([]byte, ballastBytes) })

// TuneHeap makes the garbage collector run less often, by allowing 12 MiB more garbage between
// collections for the rest of the program's life. This speeds up an agent that handles many small
// tasks. Call it once at startup, if running the agent is the program's main purpose.
func TuneHeap() { ballast() }
