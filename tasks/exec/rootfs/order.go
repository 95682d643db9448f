package rootfs

import (
	"context"
	"io"
)

// Name is the name of the helper process that runs Main.
const Name = "layer"

// applyLayer unpacks a layer according to an order. It reads the layer to its end, unless the
// report contains a problem.
type applyLayer func(ctx context.Context, o *order, layer io.Reader) (report, error)

// order tells the helper what to do with the layer on its standard input.
type order struct {
	Root     string   // receives the changes of the layer
	Lower    []string // the layers below, the lowest first
	Work     string   // the work directory for the overlay on Lower
	UID, GID int

	Used               usage // what the layers below have used
	MaxBytes, MaxFiles int64
}

// usage counts what layers have written, including the files that later layers have removed.
type usage struct {
	Bytes int64 // decompressed size of the archives, plus the holes in their sparse files
	Files int64
}

// report is the answer of the helper.
type report struct {
	Used    usage // what this layer and the layers below have used
	Problem problem
	Detail  string
}

// problem says why a layer was not applied. It is empty after a success.
type problem string

const (
	damaged      problem = "damaged"
	outside      problem = "outside"
	tooManyBytes problem = "too many bytes"
	tooManyFiles problem = "too many files"
	diskFull     problem = "disk full"
	failed       problem = "failed"
)
