package master

import (
	"context"
	"io"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestSecretIsMaskedInErrorsButNotInResult(t *testing.T) {
	leak := func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		token := a.Task.Env["TOKEN"]
		io.WriteString(a.Stdout, token)
		io.WriteString(a.Stderr, token+" expires")
		return tasks.Outcome{Code: tasks.Failed, Text: "bad " + token}
	}

	inBubble(t, 1, leak, func(t *testing.T, b *cluster) {
		b.upgrade("w1")
		s := cmd("x", tasks.Any())
		s.Task.UsesSlot = true
		s.Task.SecretEnv = map[string]string{"TOKEN": "s3{%}"}

		results, _ := b.submit(s).Wait(t.Context())

		r := results[0]
		got := [...]string{string(r.Stdout), string(r.Stderr), r.Text}
		if want := [...]string{"s3{%}", "*** expires", "bad ***"}; got != want {
			t.Errorf("the two streams and the error are %q, want %q", got, want)
		}
	})
}
