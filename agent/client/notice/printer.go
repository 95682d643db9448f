package notice

import (
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/files/mine/missed"
)

// maxTopics bounds the notices of one code in a job.
const maxTopics = 10

// Printer shows the notices of the tasks of a job. It shows each at once, so the user can stop a long job, and repeats none.
// Only one goroutine may use it at a time.
type Printer struct {
	Write func(Notice)
	Quiet bool // omit the notices that only give advice

	// IsNew, if set, reports whether the user has not yet been told of a condition that outlasts the job, and records it.
	// Without it, each job reports such conditions again.
	IsNew func(condition string) bool

	known  map[string]bool          // conditions that IsNew was asked about
	said   map[Code]map[string]bool // topics
	missed missed.Findings
}

// Show writes the notices of a task.
func (p *Printer) Show(t *schema.TaskStatus, c Context) {
	for _, n := range Of(t, c) {
		isDue := true
		if n.Code == MissedPaths {
			n, isDue = p.gatherMissed(n, c)
		}
		if isDue {
			p.show(n)
		}
	}
}

func (p *Printer) show(n Notice) {
	if p.Quiet && !n.Code.WarnsOfData() {
		return
	}

	// Ask first, so that one notice covers all the workers of the job that have the same reason.
	isKnown := p.isKnown(n)
	if isKnown || p.hasSaid(n) {
		return
	}

	p.remember(n)
	p.Write(n)
}

// isKnown reports whether the notice is about a lasting condition that the user has been told of before.
func (p *Printer) isKnown(n Notice) bool {
	if n.condition == "" || p.IsNew == nil {
		return false
	}
	if p.known[n.condition] {
		return true
	}

	if p.known == nil {
		p.known = map[string]bool{}
	}
	p.known[n.condition] = true
	return !p.IsNew(n.condition)
}

func (p *Printer) hasSaid(n Notice) bool {
	topics := p.said[n.Code]
	return !n.isOfItself && (topics[n.topic] || len(topics) >= maxTopics)
}

func (p *Printer) remember(n Notice) {
	if p.said == nil {
		p.said = map[Code]map[string]bool{}
	}
	if p.said[n.Code] == nil {
		p.said[n.Code] = map[string]bool{}
	}
	p.said[n.Code][n.topic] = true
}
