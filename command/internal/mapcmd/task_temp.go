package mapcmd

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// addTemp adds a value of -out-temp that has replacement strings.
func (p *perInput) addTemp(f jobflags.InputPath) error {
	if len(f.To) > 0 {
		return errors.New("temporary files stay on the worker, so they have no destination; hint: remove the part after the colon")
	}

	p.temp = append(p.temp, f)
	return nil
}

// fillTemp adds the patterns of -out-temp that differ between inputs to a task.
func (p *perInput) fillTemp(t *tasks.Task, in *replacement.Input) error {
	var own outputs.List
	for f, in := range jobflags.EachFile(p.temp, in) {
		pattern := filepath.ToSlash(f.From.Fill(in, jobflags.PatternQuoter.Replace))
		if err := tasks.CheckRemotePath(pattern); err != nil {
			return fmt.Errorf("-out-temp: %w", err)
		}
		own = append(own, outputs.Pattern{Glob: pattern, Mode: outputs.Temp})
	}

	outputs.Add(t, own)
	return nil
}
