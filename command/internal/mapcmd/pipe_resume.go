package mapcmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/scagent/scagent/command/internal/shellwords"
)

// blockName is the format of the input of a block, in messages and in the joblog.
const blockName = "lines %d-%d"

// blockSpan is the number of a block, and those of its first and last line.
type blockSpan struct {
	seq         int
	first, last int64
}

// addLogged records the block that a line of the joblog names, if it names one.
func (r *blockReader) addLogged(seq int, command string) {
	words := shellwords.Split(command)
	if len(words) == 0 {
		return
	}

	b := blockSpan{seq: seq}
	if _, err := fmt.Sscanf(words[len(words)-1], blockName, &b.first, &b.last); err == nil {
		r.logged = slices.Insert(r.logged, r.findLogged(seq), b)
	}
}

// findLogged returns the index of the first logged block whose number is at least seq.
func (r *blockReader) findLogged(seq int) int {
	i, _ := slices.BinarySearchFunc(r.logged, seq, func(b blockSpan, seq int) int { return cmp.Compare(b.seq, seq) })
	return i
}

// checkLogged rejects b if the run of the joblog has cut the stream elsewhere. Lines would run twice then.
func (r *blockReader) checkLogged(b blockSpan) error {
	i := r.findLogged(b.seq)
	if i == len(r.logged) || r.leadsTo(b, r.logged[i]) {
		return nil
	}

	logged := r.logged[i]
	return fmt.Errorf("the job log has lines %d-%d as block %d, but this job splits the input differently; "+
		"hint: resume with the same input, -N, -block and -header", logged.first, logged.last, logged.seq)
}

// leadsTo reports whether logged can be b, or a later block of the same run.
func (r *blockReader) leadsTo(b, logged blockSpan) bool {
	blocksBetween := int64(logged.seq - b.seq - 1)
	linesBetween := logged.first - b.last - 1

	switch {
	case b.seq == logged.seq:
		return b == logged
	case r.lines > 0 || blocksBetween == 0:
		return linesBetween == blocksBetween*int64(r.lines)
	}
	return linesBetween >= blocksBetween
}
