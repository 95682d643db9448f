package release

import (
	"bytes"
	"compress/flate"
	"io"
	"regexp"
	"slices"
	"sync"

	"github.com/scagent/scagent/tasks"
)

// maxInflatedBytes bounds what FilesIn makes of a damaged record.
const maxInflatedBytes = 256 << 20

// FilesIn returns the blobs that a record of a later release may name. It relies on a rule for all releases: after its
// first byte, a record is plain or compressed by DEFLATE, and has the names of its blobs in hexadecimal.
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
