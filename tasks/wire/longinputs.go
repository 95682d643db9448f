package wire

import (
	"bytes"
	"compress/flate"
	"io"

	"github.com/scagent/scagent/tasks"
)

const (
	// maxInputListBytes bounds the inputs of a task after their decompression.
	maxInputListBytes = 8 << 20
	// minListedBytes is the shortest encoding of an input in a compressed list: a file, a time and
	// a holder.
	minListedBytes = minFileBytes + 8 + 1
)

// AppendOffered appends the spec of a task to which the master has added the files of earlier jobs.
// Unlike AppendTask, it compresses the lists of inputs if the spec would otherwise be too long.
func AppendOffered(b []byte, t *tasks.Task) []byte {
	plain := AppendTask(b, t)
	if len(plain)-len(b) <= tasks.MaxSpecBytes {
		return plain
	}

	lists := appendCounted(nil, t.Inputs, appendListedInput)
	lists = appendCounted(lists, setupInputs(t), appendListedInput)
	if len(lists) > maxInputListBytes {
		return plain
	}

	var compressed bytes.Buffer
	w, _ := flate.NewWriter(&compressed, flate.BestSpeed) // the level is valid, and a buffer does not fail
	w.Write(lists)
	w.Close()

	bare := *t
	bare.Inputs = nil
	if t.Setup != nil {
		setup := *t.Setup
		setup.Inputs = nil
		bare.Setup = &setup
	}

	b = appendLowFields(b, &bare)
	b = appendBytes(append(b, fieldCompressedInputs), compressed.Bytes())
	return appendHighFields(b, &bare)
}

func appendListedInput(b []byte, in tasks.Input) []byte {
	b = appendFile(b, in.Name, in.Mode, &in.Content)
	b = appendTime(b, in.ModTime)
	return appendBytes(b, in.Holder)
}

// compressedInputs sets the inputs of a task and of its setup.
func (d *decoder) compressedInputs(t *tasks.Task) {
	r := flate.NewReader(bytes.NewReader(d.next(len(d.b))))
	b, err := io.ReadAll(io.LimitReader(r, maxInputListBytes+1))
	if err != nil || len(b) > maxInputListBytes {
		d.fail()
		return
	}

	lists := decoder{b: b}
	t.Inputs = lists.listedInputs()
	if ofSetup := lists.listedInputs(); t.Setup != nil {
		t.Setup.Inputs = ofSetup
	}
	if !lists.done() {
		d.fail()
	}
}

func (d *decoder) listedInputs() []tasks.Input {
	if ahead := *d; ahead.count(minListedBytes) > tasks.MaxInputs {
		d.fail()
		return nil
	}

	return list(d, minListedBytes, func() tasks.Input {
		in := tasks.Input{Name: d.text(), Mode: d.mode(), Content: *d.ownContent(), ModTime: d.time()}
		in.Holder = d.text()
		return in
	})
}
