package notice

import (
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/mine/missed"
)

// maxTopics limits how many notices with the same code are shown for one job.
const maxTopics = 10

// Printer shows the notices for a job's tasks, without repeating any. It shows each one
// immediately, so that the user can stop a long job. It is not safe for concurrent use.
type Printer struct {
	Write func(Notice)
	Quiet bool // omit the notices that only give advice

	// IsNew reports whether the user has yet to be told about a condition that outlasts the job,
	// and records that they now have been. If it is nil, every job reports such conditions again.
	IsNew func(condition string) bool

	// Project is the path of the job's project, if the caller knows it. Not every result has it.
	Project string

	known  map[string]bool          // conditions that IsNew was asked about
	said   map[Code]map[string]bool // the topics already shown for each code
	missed missed.Findings
}

// Show writes the notices of a task.
func (p *Printer) Show(t *api.TaskStatus, c Context) {
	c.project = p.Project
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

	// Call isKnown first, because it records the condition. One notice then covers all the job's
	// workers that have the same reason.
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
