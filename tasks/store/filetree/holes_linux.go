package filetree

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// HasHoles reports whether a file uses less disk space than its size.
func HasHoles(st os.FileInfo) bool {
	sys, ok := st.Sys().(*syscall.Stat_t)
	return ok && st.Mode().IsRegular() && sys.Blocks*512 < st.Size()
}

// dataSpans returns the parts of a file that have data, up to size. It returns nil if the file has
// no holes.
func dataSpans(f openFile, size int64) []span {
	st, err := f.Stat()
	if err != nil || !HasHoles(st) {
		return nil
	}

	spans := []span{}
	for at := int64(0); at < size; {
		from, err := f.Seek(at, unix.SEEK_DATA)
		if errors.Is(err, syscall.ENXIO) {
			break // a hole up to the end
		}
		if err != nil {
			return nil
		}
		if from >= size {
			break
		}

		to, err := f.Seek(from, unix.SEEK_HOLE)
		if err != nil {
			return nil
		}
		at = min(to, size)
		spans = append(spans, span{at: from, n: at - from})
	}

	if len(spans) == 1 && spans[0].n == size {
		return nil
	}
	return joinSpans(spans)
}
