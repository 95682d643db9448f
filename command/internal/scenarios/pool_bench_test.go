//go:build integration

package scenarios

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

// newBench returns an agent that reports the given figures, and the last request to it.
func newBench(t *testing.T, err error, fs ...api.Figure) (addr string, asked *api.BenchRequest) {
	t.Helper()
	b, addr := cmdtest.NewAgent(t, cmdtest.Script)
	asked = &api.BenchRequest{}
	b.OnBench = func(_ context.Context, r api.BenchRequest, report func(api.Figure) error) error {
		*asked = r
		for _, f := range fs {
			if err := report(f); err != nil {
				return err
			}
		}
		return err
	}
	return addr, asked
}

func TestBenchPrintsFigures(t *testing.T) {
	t.Parallel()
	fs := []api.Figure{{Metric: "noop_latency_p50", Value: 61.237, Unit: "us", N: 20000}, {Metric: "noop_throughput", Value: 343694.44, Unit: "tasks/s", N: 687645},
		{Metric: "payload_in", Value: 712.5, Unit: "MB/s", N: 3}, {Metric: "fanout_p50", Value: 0.101, Unit: "ms", N: 200}, {Metric: "of\x1blater", Value: 1, Unit: "x", N: 1}}
	addr, asked := newBench(t, nil, fs...)
	cmdtest.NewConsole("").Want(t, []string{"bench", "-addr", addr}, 0, ""+
		"METRIC                   VALUE  UNIT           N  WHAT\n"+
		"noop_latency_p50          61.2  us         20000  median time of an empty function, one call at a time\n"+
		"noop_throughput         343694  tasks/s   687645  an empty function, 1000 calls at once\n"+
		"payload_in                 712  MB/s           3  64MiB of random bytes uploaded to one worker\n"+
		"fanout_p50                0.10  ms           200  median time until all workers have run an empty function\n"+
		"of\\x1blater               1.00  x              1\n", "")
	if asked.N != 0 || asked.Inflight != 1000 || asked.Size != 64<<20 || len(asked.Only) != 0 || asked.Where != "" {
		t.Errorf("without options the agent is asked for %+v", *asked)
	}
	cmdtest.NewConsole("").Want(t, []string{"bench", "-addr", addr, "-json"}, 0, `{"metric":"noop_latency_p50","value":61.237,"unit":"us","n":20000}
{"metric":"noop_throughput","value":343694.44,"unit":"tasks/s","n":687645}
{"metric":"payload_in","value":712.5,"unit":"MB/s","n":3}
{"metric":"fanout_p50","value":0.101,"unit":"ms","n":200}
{"metric":"of\u001blater","value":1,"unit":"x","n":1}
`, "")
}

func TestBenchRequestFromFlags(t *testing.T) {
	t.Parallel()
	addr, asked := newBench(t, nil)
	cmdtest.NewConsole("").Want(t, []string{"bench", "-addr", addr, "-only", "latency,fanout", "-only=command", "-n", "7", "-inflight", "8", "-size", "3GiB", "-where", "slots > 1"}, 0, "", "")
	if got, _ := json.Marshal(asked); string(got) != `{"only":["latency","fanout","command"],"n":7,"inflight":8,"size":3221225472,"where":"slots \u003e 1"}` {
		t.Errorf("the agent is asked for %s", got)
	}
}

func TestBenchErrors(t *testing.T) {
	t.Parallel()
	full := &api.Error{Code: api.CodeTooMany, Message: "another one measures", Status: http.StatusServiceUnavailable}
	addr, _ := newBench(t, full)
	cmdtest.NewConsole("").Want(t, []string{"bench", "-addr", addr}, 1, "", "scagent: error: another one measures\n")
	// After figures, the error is in the stream.
	addr, _ = newBench(t, errors.New("payload: a task\nfailed"), api.Figure{Metric: "fanout_p50", Value: 1, Unit: "ms", N: 1})
	cmdtest.NewConsole("").Want(t, []string{"bench", "-addr", addr, "-json"}, 1, `{"metric":"fanout_p50","value":1,"unit":"ms","n":1}`+"\n", "scagent: error: payload: a task failed\n")
	// An agent that dies must not look like the end of the figures.
	addr = cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Write([]byte(`{"metric":"fanout_p50","value":1,"unit":"ms","n":1}` + "\n"))
		http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}))
	c := cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"bench", "-addr", addr, "-json"}); status != 1 || !strings.Contains(c.Err.String(), "closed the connection") {
		t.Errorf("an agent that hangs up: status %d, %q; want 1 and that it did", status, c.Err.String())
	}
}

func TestBenchUsageErrors(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"-only x":                      `invalid -only "x": expected one of latency, throughput, command, payload, fanout`,
		"-only latency,":               `invalid -only "latency,": expected names separated by commas`,
		"-n -1":                        "invalid n -1: expected 1 to 1000000, or 0 to measure for a second or two",
		"-n 1000001":                   "invalid n 1000001: expected 1 to 1000000, or 0 to measure for a second or two",
		"-n many":                      `invalid -n "many": expected a whole number`,
		"-inflight 100001":             "invalid inflight 100001: expected 1 to 100000, or 0 for 1000",
		"-size -1":                     "invalid size -1: expected 1 to 17179869184 bytes, or 0 for 67108864",
		"-size 17GiB":                  "invalid size 18253611008: expected 1 to 17179869184 bytes, or 0 for 67108864",
		"-size 1MB":                    `invalid -size "1MB": expected a size such as 1000000, 64KiB, 64MiB or 1GiB`,
		"-size MiB":                    `invalid -size "MiB": expected a size such as 1000000, 64KiB, 64MiB or 1GiB`,
		"-size 1.5GiB":                 `invalid -size "1.5GiB": expected a size such as 1000000, 64KiB, 64MiB or 1GiB`,
		"-size 9999999999999999999GiB": `invalid -size "9999999999999999999GiB": expected a size such as 1000000, 64KiB, 64MiB or 1GiB`,
		"-size 9000000000000000000GiB": `invalid -size "9000000000000000000GiB": expected a size such as 1000000, 64KiB, 64MiB or 1GiB`,
		"-where ((":                    "where: query: column 2: unexpected end: a value or a closing bracket is missing",
		"now":                          `unexpected argument "now"`,
	} {
		c := cmdtest.NewConsole("")
		if status := command.Run(&c.Env, append([]string{"bench"}, strings.Fields(args)...)); status != 2 || c.Err.String() != "scagent: error: "+want+"\nscagent: hint: for usage, see: scagent bench -h\n" || c.Out.String() != "" {
			t.Errorf("bench %s = %d, %q, %q; want 2 and %q", args, status, c.Out.String(), c.Err.String(), want)
		}
	}
}

func TestBenchEndsOnSignal(t *testing.T) {
	t.Parallel()
	b, addr := cmdtest.NewAgent(t, cmdtest.Script)
	began, ended := make(chan struct{}), make(chan error, 1)
	b.OnBench = func(ctx context.Context, _ api.BenchRequest, report func(api.Figure) error) error {
		close(began)
		<-ctx.Done() // for ever, unless the client hangs up
		ended <- ctx.Err()
		return ctx.Err()
	}
	c := cmdtest.NewConsole("")
	go func() {
		<-began
		c.SignalQueue <- os.Interrupt
	}()
	c.Want(t, []string{"bench", "-addr", addr}, 1, "", "scagent: error: interrupted\n")
	select {
	case <-ended:
	case <-time.After(time.Minute):
		t.Error("the agent measures on when its client is gone")
	}
}
