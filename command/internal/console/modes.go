package console

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// maxSwitchBytes bounds a sequence that is recognized across two writes.
const maxSwitchBytes = 64

// modeSwitch matches the sequences that set (h) or reset (l) private modes of a terminal.
var modeSwitch = text.MustCompile(`\x1b\[\?([0-9;]+)([hl])`)

// usualModes has the states that a shell expects.
var usualModes = [...]struct{ number, state string }{
	{"25", "h"},   // visible cursor
	{"1049", "l"}, // alternate screen
	{"1", "l"},    // application cursor keys
	{"1000", "l"}, // reports of mouse buttons
	{"1002", "l"}, // of drags
	{"1003", "l"}, // of all moves
	{"1004", "l"}, // of the focus
	{"1006", "l"}, // their long form
	{"2004", "l"}, // bracketed paste
}

// modes tracks the modes of a terminal, because an editor that is killed or cut off cannot reset them. Resetting
// all of them blindly would move the cursor.
type modes struct {
	changed [len(usualModes)]bool
	tail    string // the end of the output so far; scanning it twice changes nothing
}

// scan reads the next output.
func (m *modes) scan(b []byte) {
	output := m.tail + string(b)
	m.tail = output[max(0, len(output)-maxSwitchBytes):]

	for _, match := range modeSwitch.FindAllStringSubmatch(output, -1) {
		numbers := strings.Split(match[1], ";")
		for i, usual := range usualModes {
			if slices.Contains(numbers, usual.number) {
				m.changed[i] = match[2] != usual.state
			}
		}
	}
}

// reset returns the output that undoes the changes, and forgets them.
func (m *modes) reset() (output string) {
	for i, usual := range usualModes {
		if m.changed[i] {
			output += "\x1b[?" + usual.number + usual.state
		}
	}

	*m = modes{}
	return output
}
