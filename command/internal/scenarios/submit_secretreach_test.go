//go:build integration

package scenarios

import (
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/command"
)

// In a token pool, n2 has only a worker token.
func TestSecretVariableStaysOffTokenHost(t *testing.T) {
	t.Setenv("KEY", "sesame")

	inTokenPool(t, func(t *testing.T, p *savingPool) {
		const prefersN2 = ` -prefer name=="n2" `

		// failOnce runs a line, fails the one task that it starts, and returns the job's ID and the worker.
		failOnce := func(line string) (id string, worker int) {
			id = p.run(0, "%s", line)
			started := p.next("")
			started.exit <- 1
			time.Sleep(time.Second)
			return id, started.node
		}
		job := func(flags string) string {
			id, _ := failOnce("submit -q -detach " + flags + " x")
			return id
		}

		for line, want := range map[string]int{
			"submit -q -detach -secret-env KEY" + prefersN2 + "x":                3,
			"map -q -detach -secret-env KEY" + prefersN2 + "x ::: a":             3,
			"submit -q -detach -secret-env KEY -trusted=false" + prefersN2 + "x": 2,
			"submit -q -detach -secret-env KEY -on n2 x":                         2,
			"map -q -detach -secret-env KEY -on n2 x ::: a":                      2,
			"submit -q -detach -env KEY" + prefersN2 + "x":                       2,

			"retry -q -secret-env KEY " + job(prefersN2):       3,
			"retry -q " + job("-on n2 -secret-env KEY"):        2,
			"retry -q -on n2 " + job("-on n3 -secret-env KEY"): 2,
		} {
			if _, got := failOnce(line); got != want {
				t.Errorf("%s runs on n%d, want n%d", line, got, want)
			}
		}
	})
}

func TestUnaskedInputStaysOffTokenHost(t *testing.T) {
	inTokenPool(t, func(t *testing.T, p *savingPool) {
		p.must(os.WriteFile("input", []byte("private"), 0o600))
		in, err := os.Open("input")
		p.must(err)
		defer in.Close()

		p.adjustEnv = func(e *command.Env) { e.Stdin = in }
		for flags, want := range map[string]int{`-prefer name=="n2"`: 3, "-on n2": 2, `-where name=="n2"`: 2} {
			output := p.run(0, "submit -q -detach %s x", flags)

			started := p.next("")
			received, _ := io.ReadAll(started.stdin) // unsent input is unreadable
			started.exit <- 0
			if hasFile := string(received) == "private"; hasFile != (want == 3) {
				t.Errorf("with %s, the task on n%d reads %q", flags, started.node, received)
			}
			if isUnsent := strings.Contains(output, "isn't sent"); started.node != want || isUnsent != (want == 2) {
				t.Errorf("with %s, the task runs on n%d, want n%d; the output is %q", flags, started.node, want, output)
			}
		}

		p.adjustEnv = nil
		if output := p.run(125, `submit -secret-env PATH -one -where name=="n2" -wait-workers 1s x`); !strings.Contains(output, "-trusted=false") {
			t.Errorf("the error for secret variables names no remedy: %s", output)
		}
	})
}

func TestMissingProgramMentionsTokenHostThatInputRuledOut(t *testing.T) {
	inTokenPool(t, func(t *testing.T, p *savingPool) {
		p.must(os.WriteFile("input", []byte("private"), 0o600))
		in, err := os.Open("input")
		p.must(err)
		defer in.Close()
		p.adjustEnv = func(e *command.Env) { e.Stdin = in }

		for _, c := range []struct {
			flags    string
			status   int
			mentions bool
		}{
			{"", 127, true},
			{"", 1, false},
			{"-trusted", 127, false},
			{"-trusted=false", 127, false},
			{"-on n3", 127, false},
		} {
			go func() { (<-p.started).exit <- c.status }()

			output := p.run(c.status, "submit %s x", c.flags)
			if got := strings.Contains(output, "standard input is a file"); got != c.mentions {
				t.Errorf("with %q and status %d, the output is %q; want it to blame the input: %t", c.flags, c.status, output, c.mentions)
			}
		}
	})
}
