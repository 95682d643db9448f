package calls

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
)

func TestPrintsMarkPiecesOfLinesAndOmitTraceback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := newOutput()
		p := newPrints(out)
		write := func(index int, text string) {
			p.add(&api.StreamEvent{Index: index, Stream: follow.Stderr, DataBase64: []byte(text)})
		}

		write(1, "one ")
		write(2, "two\n")
		write(1, "line\nd"+"é"[:1])
		time.Sleep(time.Second)

		write(1, "é"[1:]+opaque.TracebackHead[:9])
		write(1, opaque.TracebackHead[9:]+"Traceback\n")
		write(1, "ValueError\n")
		write(2, "half")
		p.end(2, lineAbandoned)
		time.Sleep(time.Second)

		p.end(1, lineEnded)
		out.close()

		want := `{"stderr":"two\n"}
{"stderr":"one line\n"}
{"stderr":"d","piece":{"task":1,"stream":"stderr","state":"open"}}
{"stderr":"half","piece":{"task":2,"stream":"stderr","state":"abandoned"}}
{"stderr":"é","piece":{"task":1,"stream":"stderr","state":"open"}}
{"piece":{"task":1,"stream":"stderr","state":"ended"}}
`
		if got := string(out.take()); got != want {
			t.Errorf("the lines are\n%swant\n%s", got, want)
		}
	})
}

func TestStoredValueNeedsTrustedWorker(t *testing.T) {
	for _, tc := range []struct{ asksForTrust, hasTrust, passes bool }{{true, false, false}, {true, true, true}, {false, false, true}} {
		b := &bridge{options: &options{}, out: newOutput()}
		b.options.Target.Trusted = tc.asksForTrust

		for state, reason := range map[tasks.State]tasks.Code{tasks.StateDone: tasks.OK, tasks.StateFailed: tasks.Failed} {
			status := &api.TaskStatus{Kind: tasks.Python, State: state, Reason: reason, Result: []byte("[1]"), TrustedWorker: tc.hasTrust}
			answer := b.newResultFiles(delivery.New(delivery.Config{})).storedAnswer(t.Context(), status)
			if passes := answer.Result != nil; passes != tc.passes {
				t.Errorf("%+v, %v: the answer is %+v", tc, state, answer)
			}
		}
	}
}

func TestExceptionsLimitNoWorker(t *testing.T) {
	inBubble(t, func(c *caller) {
		const calls = 200
		c.start()
		for id := range calls {
			c.write(`{"id":%d,"args":["raise on w1"]}`, id)
		}

		raised := 0
		for range calls {
			raised += strings.Count(string(c.read().Result), "raised")
		}
		if raised < calls/3 {
			c.Errorf("w1 has got %d of %d calls, want about half", raised, calls)
		}
	})
}

func TestJobSaysWhyItWaits(t *testing.T) {
	inBubble(t, func(c *caller) {
		c.client = client.ForHandler(c.handler)
		later := api.BatchRequest{Options: api.OptionsSpec{At: time.Now().Add(time.Hour).Format(time.RFC3339)}}
		job, err := c.client.HandOver(c.Context(), later, func(send func(any) error) error {
			return send(map[string]any{"kind": "command", "argv": []string{"x"}})
		})
		if err != nil {
			c.Fatal(err)
		}

		c.launch("-job", job.Run.String())
		c.read() // ready

		var next reply
		if err := c.stdout.Decode(&next); !strings.HasPrefix(next.Notice, "waiting: ") {
			c.Errorf("the next line is %+v (%v), want the reason", next, err)
		}
	})
}
