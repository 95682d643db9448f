package journal

import (
	"bytes"
	"compress/flate"
	"io"
	"regexp"
	"slices"
	"sync"

	"github.com/scagent/scagent/tasks"
)

// maxInflatedBytes limits how much FilesIn decompresses, in case a record is damaged.
const maxInflatedBytes = 256 << 20

// FilesIn returns the blobs that a record may refer to, even if a later release wrote it and this
// one can't decode it. It relies on a rule that all releases follow: after its first byte, a record
// is either plain or compressed with DEFLATE, and contains the names of its blobs in hexadecimal.
func FilesIn(record []byte) (files []tasks.Content) {
	if len(record) == 0 {
		return nil
	}

	inflater := flate.NewReader(bytes.NewReader(record[1:]))
	inflated, _ := io.ReadAll(io.LimitReader(inflater, maxInflatedBytes)) // a plain record gives an error

	for _, name := range slices.Concat(blobName().FindAll(record, -1), blobName().FindAll(inflated, -1)) {
		files = append(files, tasks.Content{Blob: string(name)})
	}
	return files
}

var blobName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[0-9a-f]{64}`) })
