package agent

import "sync"

// ballastBytes is how much garbage may accumulate in addition to Go's own limit, which is the size
// of the live heap. An agent has a live heap of a few MiB, and when it is busy with small tasks it
// would collect garbage some forty times a second, which takes a third of its time.
const ballastBytes = 12 << 20

// ballast is part of the live heap. It is never touched, so it takes no memory.
var ballast = sync.OnceValue(func() []byte { return make([]byte, ballastBytes) })

// TuneHeap allows 12 MiB more garbage between collections than Go does by default, for as long as
// the program runs. Programs whose main purpose is the agent call it once, at the start.
func TuneHeap() { ballast() }
