package record

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/schedule"
)

// Block stores consecutive tasks of a batch in one record. Their ids count up from the record's id.
type Block struct {
	Run      tasks.ID
	Name     string // the run's name
	QueuedAt schedule.Stamp
	Indexes  []uint32
	Specs    [][]byte
	Needs    [][]string      // the interpreters for each task; may be shorter than Specs
	Inputs   []tasks.Content // the contents that the tasks refer to
}

// leastDeflated is the size at which a Block gets compressed. Blocks compress well, because their
// specs are nearly identical.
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

// Compare returns -1 if the span lies before id, 0 if it contains id, and 1 if it lies after id.
func (s Span) Compare(id tasks.ID) int {
	if id.Compare(taskid.Plus(s.First, s.Len)) >= 0 {
		return -1
	}
	return max(0, s.First.Compare(id))
}

// Position returns the index of id within the span. ok is false if the span doesn't contain id.
func (s Span) Position(id tasks.ID) (position int, ok bool) {
	if s.Compare(id) != 0 {
		return 0, false
	}
	return int(binary.BigEndian.Uint64(id[8:]) - binary.BigEndian.Uint64(s.First[8:])), true
}

// BlockTasks is the maximum number of tasks in a block.
const BlockTasks = 1000
