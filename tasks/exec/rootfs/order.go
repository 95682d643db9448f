package rootfs

import (
	"context"
	"io"
)

// Name is the name of the helper process that runs Main.
const Name = "layer"

// applyLayer applies a layer as an order says. Unless the report has a problem, it has read the layer to its end.
type applyLayer func(ctx context.Context, o *order, layer io.Reader) (report, error)

// order tells the helper what to do with the layer on its standard input.
type order struct {
	Root     string   // receives the changes of the layer
	Lower    []string // the layers below, the lowest first
	Work     string   // for the overlay on them
	UID, GID int

	Used               usage // by the layers below
	MaxBytes, MaxFiles int64
}

// usage counts what layers have written, including the files that later layers have removed.
type usage struct {
	Bytes int64 // of the archives after decompression, and of the holes in their sparse files
	Files int64
}

// report is the answer of the helper.
type report struct {
	Used    usage // by this layer and those below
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
