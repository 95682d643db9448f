package admin

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// BenchCommand is "scagent bench".
var BenchCommand = cmdutil.WithOptions(benchFlags, runBench)

// benchWait is how long bench waits to find another member when it has to start a temporary agent.
const benchWait = 10 * time.Second

// benchOptions are the options of bench.
type benchOptions struct {
	cmdutil.Common
	request api.BenchRequest
	local   agentcmd.LocalOptions
}

func benchFlags(o *benchOptions, f *cmdflag.Set) {
	r := &o.request
	r.Inflight = api.DefaultBenchInflight
	r.Size = api.DefaultBenchSizeBytes

	f.Words(&r.Only, "only", "`GROUP,…`: measure only these groups; the choices are "+strings.Join(api.BenchGroups, ", "), api.BenchGroups...)
	f.Int(&r.N, "n", "use `N` tasks for each measurement, or N runs for fanout; does not apply to payload (default: as many as fit into one or two seconds)")
	f.Int(&r.Inflight, "inflight", "run `N` tasks at once when measuring throughput and command")
	f.Add((*cmdflag.SizeValue)(&r.Size), "size", "set the payload size to `BYTES`, such as 1000000, 64KiB, 64MiB or 1GiB")
	f.Text(&r.Where, "where", "use only workers that match `EXPR`, see: scagent help query")
	o.Common.Define(f)
	o.local.Define(f)

	f.Finish = func(operands []string) error {
		return cmp.Or(r.Check(), cmdflag.NoOperands(operands))
	}
}

// runBench measures the pool.
func runBench(e *cmdutil.Env, o *benchOptions, _ []string) (int, error) {
	ctx, stop := e.Interruptible(context.Background())
	defer stop()

	cl, leave, err := agentcmd.ConnectOrStart(ctx, e, &o.Common, &agentcmd.LocalStart{LocalOptions: o.local, Wait: benchWait, Settle: agentcmd.SettleTime})
	if err != nil {
		return 0, err
	}
	defer leave()
	return cmdutil.ExitOK, printFigures(ctx, e, cl, o)
}

// printFigures prints the figures as they are measured.
func printFigures(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *benchOptions) error {
	head := benchRow("METRIC", "VALUE", "UNIT", "N", "WHAT")
	return cl.Bench(ctx, o.request, func(f api.Figure) error {
		text := head + benchRow(printable.Text(f.Metric), figureValue(f.Value), printable.Text(f.Unit), strconv.Itoa(f.N), o.describe(f.Metric))
		head = ""
		return e.Print(o.JSON, f, text)
	})
}

// benchRow returns a line of the table. The widths of its columns are fixed, because each line
// is printed before the next is known.
func benchRow(metric, value, unit, n, what string) string {
	return strings.TrimRight(fmt.Sprintf("%-18s  %10s  %-7s  %7s  %s", metric, value, unit, n, what), " ") + "\n"
}

// figureValue formats v with two decimals below 10, one below 100, and none otherwise.
func figureValue(v float64) string {
	decimals := 0
	if v < 10 {
		decimals = 2
	} else if v < 100 {
		decimals = 1
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}

// describe returns the explanation of a metric for the WHAT column, or "" for an unknown metric.
func (o *benchOptions) describe(metric string) string {
	size := (*cmdflag.SizeValue)(&o.request.Size).String()
	size += render.If(!strings.HasSuffix(size, "B"), " B")
	return map[string]string{
		"noop_latency_p50":   "median time of an empty function, one call at a time",
		"noop_latency_p99":   "99th percentile of the same calls",
		"noop_throughput":    fmt.Sprintf("an empty function, %d calls at once", o.request.Inflight),
		"command_throughput": fmt.Sprintf(`the command "true", %d tasks at once`, o.request.Inflight),
		"payload_in":         size + " of random bytes uploaded to one worker",
		"payload_out":        size + " of zeros written on one worker and downloaded",
		"fanout_p50":         "median time until all workers have run an empty function",
	}[metric]
}
