package mapcmd

import (
	"context"
	"slices"

	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/hints"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Command is "scagent map".
var Command = cmdutil.WithOptions(mapFlags, runMap)

// runMap runs a task for each input.
func runMap(e *cmdutil.Env, o *mapOptions, _ []string) (int, error) {
	o.warn = func(text string) { e.Warn("%s", printable.Text(text)) }

	readsLists := o.array == nil && !o.pipe.on
	if e.InTerminal && readsLists && slices.ContainsFunc(o.sources, source.isStdin) {
		e.NoteOf("reading inputs from the terminal, one per line, until Ctrl-D; hint: to give inputs on the command line, put them after :::")
	}

	o.stdinAgain = secondReader(e.Stdin)
	stdinAhead := secondReader(e.Stdin)
	stdinForCost := secondReader(e.Stdin)
	err := o.openSources(transfer.WithLateEnd(e.Stdin), e.WarnOf)
	defer o.table.closeUnread()
	if err != nil {
		return 0, err
	}

	o.reportReach(e, stdinAhead)

	o.reuser = sender.BeginReuse(e, &o.Job)
	defer o.reuser.End()

	if err := o.LocateProject(e, o.joblog); err != nil {
		return 0, err
	}
	if err := o.readShared(e.NoteOf); err != nil {
		return 0, jobflags.ExplainSize(e, err)
	}
	common := &o.builder.Task
	o.speller = jobflags.NewSpeller(o.builder.Listing, func(text string) { o.table.note(text) })
	o.noteProjectCost(e, stdinForCost)

	template := newTemplate(o, common)
	if template.unappended {
		e.NoteOf(unappendedText)
	}
	if _, inputSetsPath := o.each.env["PATH"]; !inputSetsPath {
		o.UseActivatedEnvironment(e, common, o.builder.Listing, template.lineWithoutInputs())
		template.common.Notes = common.Notes
	}
	if o.DryRun && o.reuser == nil {
		if err := o.ListPrograms(e); err != nil {
			return 0, err
		}
		return printLines(e, o, template, o.table.inputs, func() bool { return false })
	}
	if err := o.PinCommit(common, jobflags.Warner(e)); err != nil {
		return 0, err
	}

	if err := o.checkReuse(*common); err != nil {
		return 0, err
	}

	return sender.With(e, &o.Job, o.builder, func(ctx context.Context, s *sender.Sender) (int, error) {
		s.Client = s.Client.WithSyntax(o.syntaxText())

		s.ChooseShell(common, template.lineWithoutInputs())
		s.ExpectPrograms(common, template.lineWithoutInputs())
		s.AvoidWindows(common, template.lineWithoutInputs())
		s.AskForBuilds(common)

		runsOnNamedHosts := len(o.each.on) > 0 && len(o.each.files)+len(o.each.results) == 0
		if hint := hints.ForHome(common, template.lineWithoutInputs()); hint != "" && runsOnNamedHosts {
			jobflags.Warner(e)(hint)
		}

		m := newMapper(s, o, newTemplate(o, common)) // common now includes the hashes of its uploads
		if o.reuser != nil {
			if err := m.prepareReuse(common); err != nil {
				return 0, err
			}
		}
		if o.DryRun {
			return m.printChanged(ctx)
		}

		sample := m.template.task(sampleInput(o.width(), 1, 1))
		m.sample = sample
		if err := o.countSlots(ctx, s.Client, sample); err != nil {
			return 0, err
		}
		defer o.noteUnsentInput(e)
		if o.Detach {
			return m.runDetached(ctx)
		}
		return m.sendInputs(ctx)
	})
}

// sendInputs runs a task for each input, and follows the run.
func (m *mapper) sendInputs(ctx context.Context) (status int, err error) {
	request := m.request()
	m.nameJoblog(ctx, &request)

	list := m.openLister()
	defer list.close()

	if m.log, err = openJoblog(m.o, m.template); err != nil {
		return 0, err
	}
	defer m.log.file.Close() // run flushes it
	m.setPrinter()
	m.insertSavedOutput()

	m.Stop.SetEmpty(true)
	if !m.Stop.Submitting(m.Client) {
		return 0, cmdutil.ErrInterrupted
	}
	if m.batch, err = m.OpenFeeder(ctx, request); err != nil {
		return 0, err
	}
	defer m.batch.Close()

	m.files = m.NewReceiver(&m.o.Job, m.o.Flags, delivery.Config{
		Resumer:  m.batch.NewResumer(),
		Followed: delivery.Followed{SumOf: m.o.reuser.SumOf()},
	})
	defer m.files.Sync() // close reports its error
	m.log.out.SyncResults(m.Env.Stdout, m.files)

	m.Stop.Submitted(m.batch.Run)
	if request.Resumes && !m.batch.IsStored() {
		m.adviseAtOnce("tasks start from the beginning, because only an agent with a state directory keeps checkpoints")
	}

	stopLister := m.startLister(ctx, list)
	defer stopLister()

	return m.run(ctx)
}
