package console

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// maxSwitchBytes is the longest escape sequence that scan recognizes when it is split across
// writes.
const maxSwitchBytes = 64

// modeSwitch matches the sequences that set (h) or reset (l) private modes of a terminal.
var modeSwitch = text.MustCompile(`\x1b\[\?([0-9;]+)([hl])`)

// usualModes lists the terminal modes that we track, each with the state that a shell expects.
var usualModes = [...]struct{ number, state string }{
	{"25", "h"},   // visible cursor
	{"1049", "l"}, // alternate screen
	{"1", "l"},    // application cursor keys
	{"1000", "l"}, // report mouse buttons
	{"1002", "l"}, // report mouse drags
	{"1003", "l"}, // report all mouse moves
	{"1004", "l"}, // report focus changes
	{"1006", "l"}, // long form of mouse reports
	{"2004", "l"}, // bracketed paste
}

// modes tracks which terminal modes the remote program has changed, because an editor that is
// killed or disconnected can't reset them itself. Resetting all modes blindly would move the
// cursor.
type modes struct {
	changed [len(usualModes)]bool
	tail    string // the end of the output so far; scanning it twice changes nothing
}

// scan records the mode changes in the next chunk of output.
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

// reset returns the escape sequences that undo the recorded changes, and clears the record.
func (m *modes) reset() (output string) {
	for i, usual := range usualModes {
		if m.changed[i] {
			output += "\x1b[?" + usual.number + usual.state
		}
	}

	*m = modes{}
	return output
}
