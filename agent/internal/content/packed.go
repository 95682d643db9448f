package content

import (
	"bufio"
	"encoding/json"
	"io"

	"github.com/scagent/scagent/tasks/store/catalog"
)

// The files of a snapshot are fetched individually, though one request can ask for many. This file
// defines the messages. packed_reader.go is the worker's side, packed_serve.go is the sender's
// side, and packed_askers.go tracks what a master remembers about requests.

// packedName is appended to Path to form the route of servePacked.
const packedName = "packed"

const (
	// maxPackedFiles is the maximum number of files in a request, and of hints in a response.
	maxPackedFiles = 1000
	// maxPackedLineBytes limits a request, or a line of a response. It is enough for maxPackedFiles
	// files.
	maxPackedLineBytes = 1 << 20
)

type packedRequest struct {
	Files []catalog.Packed `json:"files"`

	MayRefer bool `json:"may_refer,omitempty"` // the response may refer the caller to other nodes
	Check    bool `json:"check,omitempty"`     // a file was damaged, so the sender should verify its pack

	// Job is set if a task is waiting for the files, and consists of the task's run id and the
	// snapshot's listing. The master then suggests the files to the job's other tasks.
	Job string `json:"job,omitempty"`
	// Hints is how many of the job's files the master has already suggested to the caller.
	Hints int `json:"hints,omitempty"`
}

type packedForm string

// These are the ways in which a response can provide a file.
const (
	asFrame     packedForm = "frame"     // the file's compressed bytes from the pack follow
	asPlain     packedForm = "plain"     // the file's uncompressed data follows
	asElsewhere packedForm = "elsewhere" // packedLine.Node has the file, or will soon
	asMissing   packedForm = "missing"
)

// packedLine is the JSON line that precedes each file in a response. A line without a Form only
// carries hints, or keeps the connection alive.
type packedLine struct {
	File int        `json:"file,omitempty"` // index into the request's Files
	Form packedForm `json:"form,omitempty"`
	Node string     `json:"node,omitempty"`

	Hints []catalog.Packed `json:"hints,omitempty"` // more files that the job's tasks have read
}

func writeLine(w io.Writer, line packedLine) error { return json.NewEncoder(w).Encode(line) }

func readLine(r *bufio.Reader) (line packedLine, err error) {
	var text []byte
	for isPartial := true; isPartial && len(text) < maxPackedLineBytes; {
		var piece []byte
		if piece, isPartial, err = r.ReadLine(); err != nil {
			return line, err
		}
		text = append(text, piece...)
	}
	return line, json.Unmarshal(text, &line)
}
