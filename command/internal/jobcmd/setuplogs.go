package jobcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

const (
	// setupStream is the value of -stream that selects the output of setups.
	setupStream = "setup"
	// setupInterval is how often logs -f asks the agent for new setup output.
	setupInterval = time.Second
)

// setupPrinter prints the output of a job's setups. With -stream setup, it prints all of them to
// standard output. Otherwise it prints only unfinished setups, to standard error, because the tasks
// already report a failed setup, and a successful one is of little interest.
type setupPrinter struct {
	client  *client.Client
	options *LogsOptions
	id      tasks.ID

	mu     sync.Mutex // guards the fields below; the task printer also uses out
	out    *follow.Streams
	setups map[setupKey]printedSetup
}

type setupKey struct {
	worker string
	id     uint32
}

// printedSetup records how much of a setup's output has been printed and seen, and the setup's last
// state.
type printedSetup struct {
	printed, seen int64
	state         tasks.SetupState
}

func newSetupPrinter(cl *client.Client, o *LogsOptions, id tasks.ID, out *follow.Streams) *setupPrinter {
	return &setupPrinter{client: cl, options: o, id: id, out: out, setups: map[setupKey]printedSetup{}}
}

// printSetups implements "scagent logs -stream setup".
func printSetups(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *LogsOptions, id tasks.ID) error {
	id, err := lastRunOf(ctx, e, cl, id)
	if err != nil {
		return err
	}

	p := newSetupPrinter(cl, o, id, follow.NewStreams(e))
	err = p.printNew(ctx)
	if err == nil && o.follow {
		err = p.follow(ctx)
	}

	if err == nil && len(p.setups) == 0 {
		e.Note("job %s has no setup output; hint: if the workers reused a cached setup, look at the job that first ran it", id.Short())
	}
	return err
}

// accompany prints the output of unfinished setups alongside the tasks' output, until stop is
// called. It ignores errors, because the task stream reports them.
func (p *setupPrinter) accompany(ctx context.Context) (stop func()) {
	if o := p.options; o.JSON || o.attempt > 0 || o.Stream != "both" {
		return func() {}
	}
	if err := p.printNew(ctx); err != nil || !p.options.follow {
		return func() {}
	}

	var wg sync.WaitGroup
	polling, cancel := context.WithCancel(ctx)
	wg.Go(func() { p.follow(polling) })

	return func() {
		cancel()
		wg.Wait()
		if len(p.setups) > 0 {
			p.printNew(ctx)
		}
	}
}

// follow prints new output until no more can come. It waits for an agent that restarts.
func (p *setupPrinter) follow(ctx context.Context) error {
	answered := time.Now()
	prepared := true
	for wake.Wait(ctx, time.After(setupInterval)) {
		run, err := p.client.Run(ctx, p.id)
		mayHaveNews := prepared || isPreparing(&run) || setsUpNoMore(&run)
		if err == nil && mayHaveNews {
			err = p.printNew(ctx)
		}

		switch {
		case err == nil && setsUpNoMore(&run):
			return nil
		case err == nil:
			answered = time.Now()
			prepared = isPreparing(&run)
		case !jobstream.Restarting(err) || time.Since(answered) > follow.RestartPatience:
			return err
		}
	}
	return context.Cause(ctx)
}

func isPreparing(run *api.RunOverview) bool {
	return run.Preparing > 0 || len(run.Tasks) == 1 && run.Tasks[0].Phase != ""
}

func setsUpNoMore(run *api.RunOverview) bool {
	return run.FinishedAt != nil || len(run.Tasks) > 0 && run.Tasks[0].Setup == ""
}

// printNew prints the output that has come since the last call.
func (p *setupPrinter) printNew(ctx context.Context) error {
	logs, err := p.client.SetupLogs(ctx, p.id)
	if err != nil {
		return err
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	for _, log := range logs {
		p.printLocked(log)
	}
	return p.out.Flush()
}

// flush writes the buffered text of both printers.
func (p *setupPrinter) flush() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.out.Flush()
}

func (p *setupPrinter) printLocked(log tasks.SetupLog) {
	key := setupKey{log.Worker, log.ID}
	before, hasBegun := p.setups[key]
	hasFinished := log.State == tasks.SetupStateDone || log.State == tasks.SetupStateFailed
	if hasFinished && !hasBegun && p.options.Stream != setupStream {
		return
	}

	// Hold back an incomplete line while it is still growing. Print it once it stops, because it
	// may be a prompt.
	seen := log.End()
	log.Skip(before.printed)
	if p.options.follow && log.State == tasks.SetupStateRunning && seen > before.seen {
		log.Output = log.Output[:bytes.LastIndexAny(log.Output, "\r\n")+1]
	}
	p.setups[key] = printedSetup{printed: max(before.printed, log.End()), seen: seen, state: log.State}

	switch {
	case !p.options.JSON:
		p.writeLinesLocked(log, log.Offset-before.printed)
	case len(log.Output) > 0 || log.State != before.state:
		json.NewEncoder(p.out.WriterOf(follow.Stdout)).Encode(log) // Flush returns the error
	}
}

func (p *setupPrinter) writeLinesLocked(log tasks.SetupLog, missingBytes int64) {
	prefix := "setup on " + printable.Text(log.Worker) + ": "
	if missingBytes > 0 {
		p.out.Warn("%s%d %s of output omitted", prefix, missingBytes, phrase.Plural(int(missingBytes), "byte", "bytes"))
	}
	if p.options.noPrefix {
		prefix = ""
	}

	stream := follow.Stderr
	if p.options.Stream == setupStream {
		stream = follow.Stdout
	}
	for line := range bytes.Lines(log.Output) {
		fmt.Fprintf(p.out.WriterOf(stream), "%s%s\n", prefix, bytes.TrimRight(line, "\r\n"))
	}
}
