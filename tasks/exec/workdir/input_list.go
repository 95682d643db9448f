package workdir

import (
	"encoding/hex"
	"fmt"
	"os"
	"strings"
)

// writeInputList writes the file View.InputList. Each input has a record with its mode, size, hash
// and name, separated by spaces and ended by a NUL byte.
func writeInputList(path string, placed placedInputs) error {
	var list []byte
	for name, state := range placed {
		list = fmt.Appendf(list, "%d %d %s %s\x00", uint32(state.Mode), state.Size, hex.EncodeToString(state.hash[:]), name)
	}
	return os.WriteFile(path, list, 0o600)
}

// readInputList reads a file written by writeInputList. It skips records that it can't parse, so
// their files are treated as changed.
func readInputList(path string) placedInputs {
	list, _ := os.ReadFile(path)

	placed := placedInputs{}
	for record := range strings.SplitSeq(string(list), "\x00") {
		var state hashedFile
		var hash []byte
		_, err := fmt.Sscanf(record, "%d %d %x", &state.Mode, &state.Size, &hash)
		copy(state.hash[:], hash)

		if fields := strings.SplitN(record, " ", 4); err == nil && len(fields) == 4 {
			placed[fields[3]] = state
		}
	}
	return placed
}

// setupInput returns the state that an input of the setup had before the setup ran.
func (v *view) setupInput(name string) (state hashedFile, isInput bool) {
	if v.setupInputs == nil {
		v.setupInputs = readInputList(v.InputList)
	}
	state, isInput = v.setupInputs[name]
	return state, isInput
}
