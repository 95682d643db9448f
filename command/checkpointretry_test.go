package command_test

import (
	"os"
	"strings"
	"testing"
)

func TestRetryWarnsOfInputThatCheckpointReplaces(t *testing.T) {
	const submit = "submit -q -detach -checkpoint state train"

	for name, c := range map[string]struct {
		job, in      string
		saves, warns bool
	}{
		"same path":       {submit, "state", true, true},
		"directory above": {submit, ".:.", true, true},
		"input of map":    {"map -q -detach -checkpoint {} train ::: state", "{}", true, true},
		"other path":      {submit, "state:state2", true, false},
		"no copy":         {submit, "state", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				id := p.run(0, "%s", c.job)
				r := p.next("")
				if c.saves {
					r.save("saved")
				}
				r.exit <- 1
				p.run(1, "wait %s", id)

				p.must(os.WriteFile("state", []byte("edited"), 0o644))
				said := p.run(0, "retry -in %s %s", c.in, id)
				if got := strings.Contains(said, "replaces the state that you send"); got != c.warns {
					t.Errorf("retry warns = %v, want %v:\n%s", got, c.warns, said)
				}
			})
		})
	}
}
