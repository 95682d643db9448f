// Package steps defines the work of a long task, for the task and for the harness that checks it.
package steps

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"time"
)

// Duration is the running time of one step.
const Duration = 200 * time.Millisecond

// fileBytes makes checkpoints and results too large to travel inside a message.
const fileBytes = 256 << 10

// State is the progress of a task. Its hash depends on the input and on each step so far.
type State struct {
	Step int
	Hash [sha256.Size]byte
}

// Begin returns the state before the first step.
func Begin(input []byte) State { return State{Hash: sha256.Sum256(input)} }

// Next returns the state after one more step.
func (s State) Next() State { return State{s.Step + 1, sha256.Sum256(s.Hash[:])} }

// Line returns the output of the step that has led to s.
func (s State) Line() string { return fmt.Sprintf("%d %x\n", s.Step, s.Hash) }

// File returns a checkpoint or a result: the line of s, and noise that depends on it.
func (s State) File() []byte {
	b := make([]byte, fileBytes)
	rand.NewChaCha8(s.Hash).Read(b)
	copy(b, s.Line())
	return b
}

// Parse returns the state of a file. It rejects one that is damaged.
func Parse(file []byte) (s State, err error) {
	var hash []byte
	if _, err := fmt.Sscanf(string(file), "%d %x\n", &s.Step, &hash); err != nil {
		return State{}, fmt.Errorf("read state: %w", err)
	}

	copy(s.Hash[:], hash)
	if string(s.File()) != string(file) {
		return State{}, fmt.Errorf("the state of step %d is damaged", s.Step)
	}
	return s, nil
}
