package mapcmd

import (
	"io"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdmsg"
)

func TestRepeatedFileWarningListsItsInputs(t *testing.T) {
	var said strings.Builder
	p := cmdmsg.Printer{Writer: func() io.Writer { return &said }}

	var w fileWarnings
	for seq := 1; seq <= 8; seq++ {
		w.print(p, seq, []string{"same; hint: remedy"})
	}
	w.print(p, 9, []string{"other"})
	w.printRepeats(p)

	const want = `scagent: warning: input 1: same
scagent: hint: remedy
scagent: warning: input 9: other
scagent: warning: inputs 2, 3, 4, 5, 6 and 2 more: same
`
	if said.String() != want {
		t.Errorf("the messages are\n%s\nwant\n%s", &said, want)
	}
}
