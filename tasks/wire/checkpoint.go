package wire

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// A worker reports one copy of an attempt's checkpoint at a time, and repeats the report on each new link. The master
// fetches the copy by its hash, and answers. The result of the attempt waits for the answer to its last copy.

// CheckpointAnswer says what a master has done with the copy of a checkpoint.
type CheckpointAnswer uint8

// The answers. The protocol uses these numbers, so they never change.
const (
	CheckpointKept     CheckpointAnswer = 1
	CheckpointUnwanted CheckpointAnswer = 2 // the attempt is over, the master has a better copy, or it couldn't store all the results
	CheckpointFailed   CheckpointAnswer = 3 // the worker may report it again later
)

// CheckpointHandler is implemented by a FromWorker that stores checkpoints. If it isn't
// implemented, the link skips these frames.
type CheckpointHandler interface {
	// Checkpoint reports a copy that the worker has.
	Checkpoint(l *Link, k Key, c tasks.CheckpointCopy)
	// CheckpointProblem reports why the worker has made no copy.
	CheckpointProblem(l *Link, k Key, text string)
}

// CheckpointAnswerHandler is implemented by a FromMaster that saves checkpoints. If it isn't
// implemented, the link skips the answer frames.
type CheckpointAnswerHandler interface {
	CheckpointAnswered(l *Link, k Key, hash string, answer CheckpointAnswer)
}

// SendCheckpoint reports a copy of the attempt's checkpoint.
func (l *Link) SendCheckpoint(k Key, c tasks.CheckpointCopy) error {
	return l.send(func(b []byte) []byte {
		if c.Results != nil {
			body := appendCheckpointResults(nil, c.Results)
			if hasResultNames(c) {
				body = appendResultNames(body, c.Results)
			}
			b = appendKeyed(b, typeCheckpointResults, k, body...)
		}
		return appendKeyed(b, typeCheckpoint, k, appendCheckpointCopy(nil, c)...)
	})
}

// SendCheckpointProblem reports why the attempt's checkpoint was not copied.
func (l *Link) SendCheckpointProblem(k Key, text string) error {
	return l.send(func(b []byte) []byte {
		return appendKeyed(b, typeCheckpointProblem, k, []byte(phrase.Cut(text, MaxTextBytes))...)
	})
}

// SendCheckpointAnswer answers SendCheckpoint.
func (l *Link) SendCheckpointAnswer(k Key, hash string, answer CheckpointAnswer) error {
	return l.send(func(b []byte) []byte {
		return appendKeyed(b, typeCheckpointAnswer, k, append([]byte{byte(answer)}, hash...)...)
	})
}

// handleCheckpoint decodes a checkpoint frame and calls its handler. It returns false if the body is malformed.
func (l *Link) handleCheckpoint(b []byte, to FromWorker) bool {
	d := decoder{b: b}
	k := d.key()
	c := d.checkpointCopy()
	c.Results = l.saved
	l.saved = nil

	if !d.done() {
		return false
	}

	if h, ok := to.(CheckpointHandler); ok {
		h.Checkpoint(l, k, c)
	}
	return true
}

// handleCheckpointProblem decodes a frame that says why no checkpoint was saved, and calls its
// handler. It returns false if the body is malformed.
func (l *Link) handleCheckpointProblem(b []byte, to FromWorker) bool {
	d := decoder{b: b}
	k := d.key()
	if d.bad || len(d.b) > MaxTextBytes {
		return false
	}

	if h, ok := to.(CheckpointHandler); ok {
		h.CheckpointProblem(l, k, d.rest())
	}
	return true
}

// handleCheckpointAnswer decodes the master's answer to a checkpoint, and calls its handler. It
// returns false if the body is malformed.
func (l *Link) handleCheckpointAnswer(b []byte, to FromMaster) bool {
	d := decoder{b: b}
	k := d.key()
	answer := CheckpointAnswer(d.u8())
	hash := d.rest()
	if d.bad || !tasks.IsHash(hash) {
		return false
	}

	if h, ok := to.(CheckpointAnswerHandler); ok {
		h.CheckpointAnswered(l, k, hash, answer)
	}
	return true
}

func appendCheckpointCopy(b []byte, c tasks.CheckpointCopy) []byte {
	b = appendSavedBlob(b, c.Content)
	return appendNonNegative(b, int64(c.Ran))
}

func (d *decoder) checkpointCopy() (c tasks.CheckpointCopy) {
	c.Content = d.savedBlob()
	c.Ran = time.Duration(d.nonNegative())
	return c
}

// checkpointField appends the field of a spec for a checkpoint, unless c is nil.
func checkpointField(b []byte, c *tasks.Checkpoint) []byte {
	if c == nil {
		return b
	}

	value := appendTexts(nil, c.Paths)
	value = appendNonNegative(value, int64(c.Every))
	value = appendCounted(value, c.From, appendCheckpointCopy)
	return appendBytes(append(b, fieldCheckpoint), value)
}

func (d *decoder) checkpoint() *tasks.Checkpoint {
	const minCopyBytes = 3

	c := &tasks.Checkpoint{}
	c.Paths = d.texts()
	c.Every = time.Duration(d.nonNegative())
	c.From = list(d, minCopyBytes, d.checkpointCopy)
	return c
}

// HasCheckpoint reports whether the task of a spec has a checkpoint. It allocates nothing.
func HasCheckpoint(spec []byte) bool {
	d := decoder{b: spec}
	d.u8() // the version
	for len(d.b) > 0 && !d.bad {
		if field := d.u8(); field == fieldCheckpoint {
			return true
		}
		d.bytes()
	}
	return false
}
