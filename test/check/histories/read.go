// Package histories reads the histories that package history writes. It also has the events that only
// test harnesses write.
package histories

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/scagent/scagent/tasks/observe/history"
)

// MaxLineBytes bounds a line of a history.
const MaxLineBytes = 1 << 20

// linePrefix is the prefix of every line that a history.Log writes.
const linePrefix = `{"mono":`

// ErrDamaged is returned for a line that is not an event, unless a killed agent can have left it.
var ErrDamaged = errors.New("damaged history")

// Reader reads a history. It must not be copied.
type Reader struct {
	s    *bufio.Scanner
	line int
	torn int
}

// NewReader returns a Reader of r.
func NewReader(r io.Reader) *Reader {
	s := bufio.NewScanner(r)
	s.Buffer(make([]byte, 64<<10), MaxLineBytes)
	return &Reader{s: s}
}

// Line returns the number of the line that Next read last, from 1.
func (r *Reader) Line() int { return r.line }

// Torn returns how many incomplete lines Next has skipped.
func (r *Reader) Torn() int { return r.torn }

// Next reads the next event into e. It returns io.EOF at the end. An agent that was killed may
// have left an incomplete last line, which Next skips. Any other line that is not an event is
// ErrDamaged.
func (r *Reader) Next(e *history.Event) error {
	if !r.scan() {
		return r.end()
	}
	bad := parse(r.s.Bytes(), e)
	if bad == nil {
		return nil
	}
	at, torn := r.line, hasLinePrefix(r.s.Bytes())
	if torn && !r.scan() {
		r.torn++
		return r.end()
	}
	if !torn || parse(r.s.Bytes(), e) != nil || e.Name != history.Booted {
		return fmt.Errorf("%w: line %d: %v", ErrDamaged, at, bad)
	}
	r.torn++
	return nil
}

// parse reads a line into e.
func parse(line []byte, e *history.Event) error {
	*e = history.Event{}
	if err := json.Unmarshal(line, e); err != nil {
		return err
	}
	if !names[e.Name] {
		return fmt.Errorf("unknown event %.40q", e.Name)
	}
	if e.Node == "" {
		return errors.New("the event names no node")
	}
	return nil
}

// hasLinePrefix reports whether a line, which may be incomplete, begins like those of a Log.
func hasLinePrefix(line []byte) bool {
	n := min(len(line), len(linePrefix))
	return string(line[:n]) == linePrefix[:n]
}

// scan reads the next line that is not blank.
func (r *Reader) scan() bool {
	for r.s.Scan() {
		r.line++
		if len(bytes.TrimSpace(r.s.Bytes())) > 0 {
			return true
		}
	}
	return false
}

func (r *Reader) end() error {
	if err := r.s.Err(); err != nil {
		return fmt.Errorf("%w: line %d: %w", ErrDamaged, r.line+1, err)
	}
	return io.EOF
}
