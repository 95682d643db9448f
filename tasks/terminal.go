package tasks

import "strings"

// maxTerminalType bounds the length of Terminal.Type.
const maxTerminalType = 256

// Terminal describes the pseudo terminal on which a program runs; see Task.Terminal.
type Terminal struct {
	Type    string `json:"type,omitempty"` // the value of TERM, which is left unset if this is empty
	Rows    uint16 `json:"rows,omitempty"` // the initial size, with Columns; 0 if unknown
	Columns uint16 `json:"columns,omitempty"`
}

func (t *Task) checkTerminal() error {
	switch {
	case t.Terminal == nil:
		return nil
	case t.StdinStream == "":
		return bad("terminal needs stdin_stream, which carries the keystrokes")
	case len(t.Terminal.Type) > maxTerminalType || strings.ContainsRune(t.Terminal.Type, 0):
		return bad("terminal.type is %.80q, expected a value of TERM, such as xterm", t.Terminal.Type)
	}
	return nil
}

// checkTerminal allows a task on a terminal only one attempt, because each attempt reads its stream from the beginning.
func (s *Submission) checkTerminal() error {
	runsOnce := s.Options.Attempts == 1 && s.Options.Retry == 0
	if s.Task.Terminal != nil && !runsOnce {
		return bad("terminal needs attempts 1 and no retry, because another attempt would repeat every keystroke")
	}
	return nil
}
