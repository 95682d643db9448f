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
	if p.Quiet && !n.Code.WarnsOfData() || p.hasSaid(n) {
		return
	}

	p.remember(n)
	p.Write(n)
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
