package mapcmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/scagent/scagent/command/internal/shellwords"
)

// blockName is the format of a block's input text, as it appears in messages and in the joblog.
const blockName = "lines %d-%d"

// blockSpan is a block's number and the range of lines that it covers.
type blockSpan struct {
	seq         int
	first, last int64
}

// addLogged records the block that a joblog row describes, if its command ends with a range of
// lines.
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

// checkLogged returns an error if the joblog shows that the earlier run split the stream
// differently from b. Resuming would then run some lines twice.
func (r *blockReader) checkLogged(b blockSpan) error {
	i := r.findLogged(b.seq)
	if i == len(r.logged) || r.leadsTo(b, r.logged[i]) {
		return nil
	}

	logged := r.logged[i]
	return fmt.Errorf("the job log has lines %d-%d as block %d, but this job splits the input differently; "+
		"hint: resume with the same input, -N, -block and -header", logged.first, logged.last, logged.seq)
}

// leadsTo reports whether logged is consistent with b: either the same block, or one that could
// follow it later in the stream.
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
