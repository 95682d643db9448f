package budget

import (
	"context"
	"io"

	"github.com/scagent/scagent/tasks/exec/errno"
)

// Writer wraps a file that the agent writes for the attempt in ctx. If a write finds the disk full,
// it evicts cache entries and continues.
func Writer(ctx context.Context, file io.Writer) io.Writer {
	a := attemptOf(ctx)
	if a == nil {
		return file
	}
	return writer{b: a.b, file: file}
}

type writer struct {
	b    *Budget
	file io.Writer
}

func (w writer) Write(p []byte) (written int, err error) {
	for {
		n, err := w.file.Write(p[written:])
		written += n
		if !errno.DiskFull(err) {
			return written, err
		}

		if freed := w.b.MakeRoom(int64(len(p) - written)); freed == 0 {
			return written, err
		}
	}
}
