package process

import "sync"

// keptEndBytes is how much a Tail keeps.
const keptEndBytes = 4 << 10

// Tail keeps the end of a program's output, to explain a failure. Several streams may write to it at once.
type Tail struct {
	mu  sync.Mutex // guards end
	end []byte
}

func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.end = append(t.end, p[max(0, len(p)-keptEndBytes):]...)
	if excess := len(t.end) - keptEndBytes; excess > 0 {
		t.end = append(t.end[:0], t.end[excess:]...)
	}
	return len(p), nil
}

func (t *Tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.end)
}
