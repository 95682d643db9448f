package wire

import (
	"github.com/scagent/scagent/tasks"
)

func projectField(b []byte, p *tasks.Project) []byte {
	if p == nil {
		return b
	}

	value := appendEach(nil, p.Path, p.Alias, p.Start, p.Joblog, p.Umask)
	value = appendTexts(value, p.Programs)
	value = appendTexts(value, p.Logs)
	value = appendTime(value, p.SentAt)
	return appendBytes(append(b, fieldProject), value)
}

func (d *decoder) project() *tasks.Project {
	return &tasks.Project{
		Path:     d.text(),
		Alias:    d.text(),
		Start:    d.text(),
		Joblog:   d.text(),
		Umask:    d.text(),
		Programs: d.texts(),
		Logs:     d.texts(),
		SentAt:   d.time(),
	}
}
