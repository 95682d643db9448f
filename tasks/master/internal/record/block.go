package record

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// Block has consecutive tasks of a run. Their ids follow the id of the record.
type Block struct {
	Run      tasks.ID
	Name     string // of the run
	QueuedAt schedule.Stamp
	Indexes  []uint32
	Specs    [][]byte
	Needs    [][]string      // the interpreters for each task; there may be fewer than tasks
	Inputs   []tasks.Content // contents that the tasks name
}

// leastDeflated is the size from which a Block is compressed. Its specs are mostly the same.
const leastDeflated = 8 << 10

var deflaters = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.BestSpeed) // the level is valid
	return w
}}

// Encode returns the value of the record, which is compressed if it is large.
func (b *Block) Encode() []byte {
	plain := Encode(b)
	if len(plain) < leastDeflated {
		return plain
	}

	out := bytes.NewBuffer([]byte{DeflatedVersion})
	w := deflaters.Get().(*flate.Writer)
	defer deflaters.Put(w)

	w.Reset(out)
	w.Write(plain[1:]) // a buffer returns no errors
	w.Close()
	return out.Bytes()
}

// check returns an error if the fields of a decoded block contradict each other.
func (b *Block) check() error {
	if len(b.Specs) == 0 || len(b.Specs) != len(b.Indexes) {
		return fmt.Errorf("a block has %d tasks and %d indexes", len(b.Specs), len(b.Indexes))
	}
	return nil
}

// NeedsOf returns the interpreters for a task.
func (b *Block) NeedsOf(n int) []string {
	if n < len(b.Needs) {
		return b.Needs[n]
	}
	return nil
}

// Span is a range of tasks with consecutive ids, such as those of a Block.
type Span struct {
	First tasks.ID
	Len   int
}

// Compare returns -1 if the span is before the task with the id, 0 if it has the task, and 1 if it is behind it.
func (s Span) Compare(id tasks.ID) int {
	if id.Compare(s.First.Plus(s.Len)) >= 0 {
		return -1
	}
	return max(0, s.First.Compare(id))
}

// Position reports whether the span has the task with the id, and at which position.
func (s Span) Position(id tasks.ID) (position int, ok bool) {
	if s.Compare(id) != 0 {
		return 0, false
	}
	return int(binary.BigEndian.Uint64(id[8:]) - binary.BigEndian.Uint64(s.First[8:])), true
}

// BlockTasks is the most tasks that a block has.
const BlockTasks = 1000
