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

func repositoriesField(b []byte, p *tasks.Project) []byte {
	if p == nil || len(p.OwnRepositories)+len(p.RebuiltRepositories) == 0 {
		return b
	}

	value := appendTexts(nil, p.OwnRepositories)
	value = appendTexts(value, p.RebuiltRepositories)
	return appendBytes(append(b, fieldRepositories), value)
}

func (d *decoder) repositories(p *tasks.Project) {
	if p == nil {
		d.fail()
		return
	}

	p.OwnRepositories = d.texts()
	p.RebuiltRepositories = d.texts()
}

func cacheDirsField(b []byte, p *tasks.Project) []byte {
	if p == nil || len(p.CacheDirs) == 0 {
		return b
	}
	return appendBytes(append(b, fieldCacheDirs), appendTexts(nil, p.CacheDirs))
}

func (d *decoder) cacheDirs(p *tasks.Project) {
	if p == nil {
		d.fail()
		return
	}
	p.CacheDirs = d.texts()
}
