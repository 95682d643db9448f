package wire

import (
	"github.com/scagent/scagent/tasks/aspect/unsent"
)

// minDraftFileBytes is the size of three empty texts.
const minDraftFileBytes = 3

func draftField(b []byte, d *unsent.Draft) []byte {
	if d == nil {
		return b
	}

	value := appendEach(nil, d.Reason, d.Stdin, d.Place, d.By)
	value = appendCounted(value, d.Files, func(b []byte, f unsent.DraftFile) []byte { return appendEach(b, f.Path, f.Name, f.Pattern) })
	return appendBytes(append(b, fieldDraft), value)
}

func appendEach(b []byte, texts ...string) []byte {
	for _, text := range texts {
		b = appendBytes(b, text)
	}
	return b
}

func (d *decoder) draft() *unsent.Draft {
	draft := &unsent.Draft{Reason: d.text(), Stdin: d.text(), Place: d.text(), By: d.text()}
	draft.Files = list(d, minDraftFileBytes, func() unsent.DraftFile { return unsent.DraftFile{Path: d.text(), Name: d.text(), Pattern: d.text()} })
	return draft
}
