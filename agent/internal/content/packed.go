package content

import (
	"bufio"
	"encoding/json"
	"io"

	"github.com/scagent/scagent/tasks/store/catalog"
)

// The files of a snapshot travel singly, many in one request. This file has the messages, packed_reader.go the side of the worker,
// packed_serve.go that of the sender, and packed_askers.go what a master remembers.

// packedName follows Path in the route of servePacked.
const packedName = "packed"

const (
	// maxPackedFiles bounds the files of a request, and the hints in an answer.
	maxPackedFiles = 1000
	// maxPackedLineBytes is enough for them.
	maxPackedLineBytes = 1 << 20
)

type packedRequest struct {
	Files []catalog.Packed `json:"files"`

	MayRefer bool `json:"may_refer,omitempty"` // the answer may name other nodes
	Check    bool `json:"check,omitempty"`     // a file was damaged, so the sender compares its pack with the hash

	// Job names the run and the listing of a task that waits for the files. The master then notes them for the other tasks.
	Job string `json:"job,omitempty"`
	// Hints is how many files of that job the caller has been told of.
	Hints int `json:"hints,omitempty"`
}

type packedForm string

// The forms in which a file is answered.
const (
	asFrame     packedForm = "frame"     // its bytes in the pack follow
	asPlain     packedForm = "plain"     // its data follows
	asElsewhere packedForm = "elsewhere" // Node has it, or gets it soon
	asMissing   packedForm = "missing"
)

// packedLine precedes the bytes of a file. Without a form it has only hints, or keeps the connection alive.
type packedLine struct {
	File int        `json:"file,omitempty"` // the position in the request
	Form packedForm `json:"form,omitempty"`
	Node string     `json:"node,omitempty"`

	Hints []catalog.Packed `json:"hints,omitempty"` // the next files that tasks of the job have read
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
