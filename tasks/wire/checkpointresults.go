package wire

import "github.com/scagent/scagent/tasks"

// The flags of tasks.CheckpointResults.
const (
	resultsKnown = 1 << iota
	resultsHaveOutput
	resultsHaveGap
	resultsMayRepeat
	resultsLackFiles
)

// appendCheckpointResults appends the encoding of r, which may be nil.
func appendCheckpointResults(b []byte, r *tasks.CheckpointResults) []byte {
	if r == nil {
		return append(b, 0)
	}

	flags := byte(resultsKnown)
	if r.Output.Bytes != nil {
		flags |= resultsHaveOutput
	}
	if r.Output.HasGap {
		flags |= resultsHaveGap
	}
	if r.Output.MayRepeat {
		flags |= resultsMayRepeat
	}
	if r.LacksFiles {
		flags |= resultsLackFiles
	}

	b = appendBytes(append(b, flags), r.Work)
	b = appendCounted(b, r.Layers, appendSavedBlob)
	b = appendTexts(b, r.Unfinished)
	b = appendTexts(b, r.Remade)
	if r.Output.Bytes != nil {
		b = appendSavedBlob(b, *r.Output.Bytes)
	}
	return b
}

func (d *decoder) checkpointResults() *tasks.CheckpointResults {
	const minBlobBytes = 66

	flags := d.u8()
	if flags&resultsKnown == 0 {
		return nil
	}

	r := &tasks.CheckpointResults{}
	r.Work = d.text()
	r.Layers = list(d, minBlobBytes, d.savedBlob)
	r.Unfinished = d.texts()
	r.Remade = d.texts()
	r.LacksFiles = flags&resultsLackFiles != 0
	r.Output.HasGap = flags&resultsHaveGap != 0
	r.Output.MayRepeat = flags&resultsMayRepeat != 0

	if flags&resultsHaveOutput != 0 {
		output := d.savedBlob()
		r.Output.Bytes = &output
	}
	return r
}

func appendSavedBlob(b []byte, c tasks.Content) []byte {
	return appendNonNegative(appendBytes(b, c.Blob), c.Size)
}

func (d *decoder) savedBlob() (c tasks.Content) {
	c.Blob = d.text()
	c.Size = d.nonNegative()
	if !tasks.IsHash(c.Blob) {
		d.fail()
	}
	return c
}

// handleCheckpointResults decodes saved results and keeps them for the checkpoint frame that
// follows. It reports whether b is valid. Later versions may append fields.
func (l *Link) handleCheckpointResults(b []byte) bool {
	d := decoder{b: b}
	d.key()
	l.saved = d.checkpointResults()
	if len(d.b) > 0 {
		d.resultNames(l.saved)
	}
	return !d.bad
}

// savedResultsField appends the spec field with the saved results of each checkpoint copy, if the
// master keeps such results.
func savedResultsField(b []byte, c *tasks.Checkpoint) []byte {
	if c == nil || c.Work == "" {
		return b
	}

	value := appendBytes(nil, c.Work)
	for _, saved := range c.From {
		value = appendCheckpointResults(value, saved.Results)
	}
	return appendBytes(append(b, fieldSavedResults), value)
}

func (d *decoder) savedResults(c *tasks.Checkpoint) {
	work := d.text()
	if c == nil || work == "" {
		d.fail()
		return
	}

	c.Work = work
	for i := range c.From {
		c.From[i].Results = d.checkpointResults()
	}
}
