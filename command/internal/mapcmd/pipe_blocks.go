package mapcmd

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// maxBlockBytes limits the size of a block, which is held in memory until it has been uploaded.
const maxBlockBytes = 1 << 30

// maxLineBytes limits the length of a line, unless -block is larger. Without it, an input that has no
// newlines would fill a whole block's memory before it is rejected.
const maxLineBytes = 256 << 20

var (
	errLongLine   = errors.New("a line is longer than 256MiB; hint: if the input really consists of lines, add -block 1G")
	errLargeBlock = errors.New("a block would be larger than 1GiB; hint: use shorter lines, or a smaller -N")
	newline       = []byte("\n")
)

// blockReader cuts a stream at the ends of lines. It cuts where GNU parallel does, so that a command such as wc prints the same.
type blockReader struct {
	pipeOptions
	from  *bufio.Reader
	ended bool // from has returned io.EOF

	head    pieces // the line of -header
	block   pieces // the present block; the next read overwrites it
	pending pieces // bytes that were read, and are in no block yet

	cells  cutCellWatch
	logged []blockSpan // the blocks of the joblog, sorted by number
}

// inputs yields one input for each block, with the block's range of lines as its text. It stops
// after yielding an error.
func (r *blockReader) inputs(yield func(replacement.Input, error) bool) {
	err := r.readHeader()
	line := 1 + r.head.lines()
	r.cells.read(&r.head, 1)

	for seq := 1; err == nil; seq++ {
		err = r.readBlock()
		if err != nil || r.block.size == 0 {
			break
		}

		last := line + r.block.lines() - 1
		if err := r.checkLogged(blockSpan{seq, line, last}); err != nil {
			yield(replacement.Input{}, err)
			return
		}

		r.cells.read(&r.block, last)

		in := replacement.Input{Text: fmt.Sprintf(blockName, line, last), Seq: seq, Index: uint32(seq - 1)}
		if !yield(in, nil) {
			return
		}
		line = last + 1
	}

	if err != nil {
		yield(replacement.Input{}, fmt.Errorf("read standard input from line %d: %w", line, err))
	}
}

// stdin returns the standard input of the task for the present block.
func (r *blockReader) stdin() io.Reader {
	return io.MultiReader(r.head.reader(), r.block.reader())
}

// readHeader reads the first line into r.head, if -header was given. A stream without any newline
// has no header.
func (r *blockReader) readHeader() error {
	if !r.header {
		return nil
	}
	if err := r.readLines(1); err != nil || r.ended {
		return err
	}

	r.head = r.pending.take(r.pending.size)
	return nil
}

// readBlock reads the next block into r.block, which is empty at the end of the stream.
func (r *blockReader) readBlock() (err error) {
	r.pending.reuse(r.block)

	if r.lines > 0 {
		err = r.readLines(r.lines)
	} else {
		err = r.fill()
	}

	end := r.pending.size
	if !r.ended {
		end = r.pending.wholeLinesSize()
	}
	r.block = r.pending.take(end)
	return err
}

// readLines adds n lines to pending, or the rest of the stream.
func (r *blockReader) readLines(n int) error {
	lineBytes := 0
	for n > 0 && !r.ended {
		part, err := r.from.ReadSlice('\n')
		lineBytes += len(part)
		if r.pending.size+len(part) > maxBlockBytes {
			return errLargeBlock
		}
		if lineBytes > max(maxLineBytes, r.blockBytes) {
			return errLongLine
		}
		r.pending.write(part)

		switch err {
		case nil:
			n--
			lineBytes = 0
		case io.EOF:
			r.ended = true
		case bufio.ErrBufferFull: // the line continues
		default:
			return err
		}
	}
	return nil
}

// fill reads until r.pending holds blockBytes bytes that include a newline, or the stream ends. If
// a line is longer, blockBytes grows in steps of 30% until the line fits, as in GNU parallel.
func (r *blockReader) fill() error {
	for !r.ended {
		err := r.pending.fill(r.from, r.blockBytes)
		switch {
		case err == io.EOF:
			r.ended = true
		case err != nil:
			return err
		case r.pending.wholeLinesSize() > 0:
			return nil
		case r.blockBytes == maxBlockBytes:
			return errLargeBlock
		case r.blockBytes >= maxLineBytes:
			return errLongLine
		default:
			r.blockBytes = min(maxBlockBytes, int(math.Ceil(1.3*float64(r.blockBytes)))+1)
		}
	}
	return nil
}
