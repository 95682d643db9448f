package command

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
)

// benchWait is how long bench looks for a first other member where no agent runs.
const benchWait = 10 * time.Second

// benchOptions are the options of bench.
type benchOptions struct {
	common
	request api.BenchRequest
	local   localOptions
}

func benchFlags(o *benchOptions, f *flagSet) {
	r := &o.request
	r.Inflight, r.Size = api.DefaultBenchInflight, api.DefaultBenchSizeBytes
	f.words(&r.Only, "only", "measure only `GROUP,…` of "+strings.Join(api.BenchGroups, ", "), api.BenchGroups...)
	f.integer(&r.N, "n", "measure each figure with `N` tasks, and fanout with N runs; not for payloads (default: as many as fit into one or two seconds)")
	f.integer(&r.Inflight, "inflight", "run `N` tasks at once for throughput and command")
	f.add((*sizeValue)(&r.Size), "size", "`BYTES` of a payload, such as 1000000, 64KiB, 64MiB or 1GiB")
	f.str(&r.Where, "where", "only workers that match `EXPR`, see: scagent help query")
	o.common.define(f)
	o.local.define(f)
	f.finish = func(operands []string) error {
		return cmp.Or(r.Check(), noOperands(operands))
	}
}

// runBench measures the pool.
func runBench(e *Env, o *benchOptions, _ []string) (int, error) {
	ctx, stop := e.interruptible(context.Background())
	defer stop()
	cl, leave, err := connectOrStart(ctx, e, &o.common, &localStart{localOptions: o.local, wait: benchWait, settle: settleTime})
	if err != nil {
		return 0, err
	}
	defer leave()
	return exitOK, printFigures(ctx, e, cl, o)
}

// printFigures prints the figures as they are measured.
func printFigures(ctx context.Context, e *Env, cl *client.Client, o *benchOptions) error {
	head := benchRow("METRIC", "VALUE", "UNIT", "N", "WHAT")
	return cl.Bench(ctx, o.request, func(f api.Figure) error {
		text := head + benchRow(clean(f.Metric), figureValue(f.Value), clean(f.Unit), strconv.Itoa(f.N), o.describe(f.Metric))
		head = ""
		return e.print(o.json, f, text)
	})
}

// benchRow returns a line of the table. The widths of its columns are fixed, because each line
// is printed before the next is known.
func benchRow(metric, value, unit, n, what string) string {
	return strings.TrimRight(fmt.Sprintf("%-18s  %10s  %-7s  %7s  %s", metric, value, unit, n, what), " ") + "\n"
}

// figureValue formats a value with three digits, or with all digits before the point.
func figureValue(v float64) string {
	decimals := 0
	if v < 10 {
		decimals = 2
	} else if v < 100 {
		decimals = 1
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}

// describe returns the meaning of a metric; empty: it is unknown.
func (o *benchOptions) describe(metric string) string {
	size := (*sizeValue)(&o.request.Size).String()
	size += textIf(!strings.HasSuffix(size, "B"), " B")
	return map[string]string{
		"noop_latency_p50":   "a function that does nothing, one call at a time: the median",
		"noop_latency_p99":   "and what 99 of 100 take at most",
		"noop_throughput":    fmt.Sprintf("the same, %d under way at once", o.request.Inflight),
		"command_throughput": fmt.Sprintf("the command true, %d under way at once", o.request.Inflight),
		"payload_in":         size + " of random bytes to one worker",
		"payload_out":        size + " of zeros that a command on one worker writes, and back",
		"fanout_p50":         "the function on all workers, until the last has answered: the median",
	}[metric]
}
