package render

import "testing"

func TestColorStatesColorsOnlyStates(t *testing.T) {
	fields := &Fields{}
	fields.Add("Name", "done")
	fields.Add("State", "running, stopping")
	table := Table{{"COMMAND", "STATE", "DETAILS"}, {"é failed", "failed", "done"}, {"x", "queued", "-"}}

	want := "Name:   done\nState:  \x1b[36mrunning\x1b[0m, stopping\n\n" +
		"COMMAND   STATE   DETAILS\né failed  \x1b[31mfailed\x1b[0m  done\nx         queued  -\n"
	if got := ColorStates(fields.String() + "\n" + table.String()); got != want {
		t.Errorf("ColorStates = %q, want %q", got, want)
	}
}

func TestHintInFieldGetsItsOwnLine(t *testing.T) {
	fields := &Fields{}
	fields.Add("Waits", "the disk is full; hint: free some space")
	fields.Add("Input", "a; hint: b")
	fields.SplitHints("Waits")

	if got, want := fields.String(), "Waits:  the disk is full\nHint:   free some space\nInput:  a; hint: b\n"; got != want {
		t.Errorf("the fields are %q, want %q", got, want)
	}
}
