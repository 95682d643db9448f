//go:build integration

package scenarios

import (
	"os"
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
		p.run(0, `submit -q -detach -prefer name=="n2" x`)

		started := p.next("")
		started.exit <- 0
		if started.node != 3 {
			t.Errorf("the task runs on n%d, want n3", started.node)
		}
	})
}
