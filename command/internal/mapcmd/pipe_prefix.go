package mapcmd

import (
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// printsPrefix reports whether the output must stop at the first unfinished block, as it must with
// -pipe -k. The exception is a job that halts on success, which needs only some of its blocks.
func (o *mapOptions) printsPrefix() bool {
	return o.pipe.on && o.keep && o.Halt.What != "success"
}

// prefixPrinter receives finished blocks in order, and prints and logs them only up to the first
// block that -resume would run again. That way, the output of -resume continues exactly where this
// run's output stopped.
type prefixPrinter struct {
	follow.Printer
	next     int          // the position of the next block to print
	finished map[int]bool // the positions of finished blocks that aren't printed yet
}

func (p *prefixPrinter) Event(label string, e *api.StreamEvent) {
	if !p.finished[e.Index] || e.Index != p.next {
		if e.Type == api.StreamOutput && e.Stream == "stderr" { // it may say why the run stopped
			p.Printer.Event(label, e)
		}
		return
	}

	p.Printer.Event(label, e)
	if e.Type == api.StreamResult {
		delete(p.finished, p.next)
		p.next++
	}
}

// setPrinter sets the printer for the options of map.
func (m *mapper) setPrinter() {
	if !m.o.printsPrefix() {
		m.printer = newMapPrinter(m.o, m.Out, m.tags, m.log.out)
		return
	}

	m.log.out.Printer = newTaskPrinter(m.o, m.Out, nil)
	m.prefix = &prefixPrinter{Printer: m.log.out, finished: map[int]bool{}}
	m.printer = follow.NewWholePrinter(m.prefix, true)
}

// noteDropped warns how many finished blocks weren't printed, because an earlier block didn't
// finish.
func (m *mapper) noteDropped() {
	if m.prefix != nil && len(m.prefix.finished) > 0 {
		n := len(m.prefix.finished)
		m.Out.Warn("the output stops at the first unfinished block, so %d later %s must run again", n, phrase.Plural(n, "block", "blocks"))
	}
}

// outputHasGap reports whether the output ends before a block that -resume must run.
func (m *mapper) outputHasGap() bool {
	return m.prefix != nil && (m.prefix.next < m.sent || !m.allRead)
}
