// Package wake provides small helpers for waking goroutines and waiting on channels.
package wake

// Signal wakes the goroutine that receives from it. While nobody receives, several calls of Send count as one.
type Signal chan struct{}

// New returns a Signal with no wake-up pending.
func New() Signal { return make(Signal, 1) }

// Send wakes the receiver. It does not block.
func (s Signal) Send() { TryPut(s, struct{}{}) }

// Take reports whether the Signal was sent, and resets it. It does not block.
func (s Signal) Take() bool {
	select {
	case <-s:
		return true
	default:
		return false
	}
}
