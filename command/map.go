package command

import (
	"context"
	"slices"
)

// runMap runs a task for each input.
func runMap(e *Env, o *mapOptions, _ []string) (int, error) {
	p := newPacker(e.informOf)
	if e.InTerminal && o.array == nil && slices.ContainsFunc(o.sources, source.isStdin) {
		p.note("inputs are read from this terminal, one a line, until ^D; on the command line they come after :::")
	}
	if err := o.openSources(e.Stdin, p.note); err != nil {
		return 0, err
	}
	common, err := o.commonTask(p)
	if err != nil {
		return 0, err
	}
	if o.dryRun {
		return printLines(e, o, newTemplate(o, common))
	}
	return withSender(e, &o.submitOptions, p, func(ctx context.Context, s *sender) (int, error) {
		m := newMapper(s, o, newTemplate(o, common)) // common has the hashes of its uploads by now
		if err := o.countSlots(ctx, s.client, m.template.task(sampleInput(o.width(), 1, 1))); err != nil {
			return 0, err
		}
		if o.detach {
			return exitOK, m.handOver(ctx)
		}
		return m.sendInputs(ctx)
	})
}

// sendInputs runs a task for each input, and follows the run.
func (m *mapper) sendInputs(ctx context.Context) (status int, err error) {
	if m.log, err = openJoblog(m.o, m.template); err != nil {
		return 0, err
	}
	defer m.log.file.Close() // run flushes it
	if !m.stop.submitting(m.client) {
		return 0, errInterrupted
	}
	if m.batch, err = m.client.OpenBatch(ctx, m.request()); err != nil {
		return 0, err
	}
	defer m.batch.Close()
	m.stop.submitted(m.batch.Submitted().Run)
	return m.run(ctx)
}
