package mapcmd

import (
	"errors"
	"fmt"
	"hash/maphash"
	"path/filepath"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// taskMaker makes the tasks of inputs without reading their files. Only one goroutine may use it.
type taskMaker struct {
	o        *mapOptions
	template *taskTemplate
	place    string // see tasks.Draft

	// results has the hash of each result's path, of which there may be millions, and the number of its input.
	results map[uint64]int32
	seed    maphash.Seed
}

func newTaskMaker(o *mapOptions, template *taskTemplate) taskMaker {
	return taskMaker{o: o, template: template, place: CurrentPlace().String(), results: map[uint64]int32{}, seed: maphash.MakeSeed()}
}

// bareTask returns the task of an input without the files of that input. After a flagError, all other inputs have the same error.
func (m *taskMaker) bareTask(job *openJob) (*tasks.Task, error) {
	in := &job.Input
	if m.template.name != "" && !utf8.ValidString(in.Text) {
		return nil, flagError{fmt.Errorf("%q is not UTF-8, as the arguments of functions are", tasks.Shorten(in.Text, 80))}
	}

	if m.template.common.Kind == tasks.File && !utf8.ValidString(in.Text) {
		return nil, errors.New("it is not UTF-8, as the arguments of -file are; send the script with -in")
	}

	t := m.template.task(in)
	if err := m.o.each.addCheckpoints(t, in); err != nil {
		return nil, err
	}
	if m.o.each.isUsed() {
		if err := m.o.each.fillTask(t, in); err != nil {
			return nil, err
		}
	}
	if len(m.o.each.on) > 0 && m.o.each.on.Fill(in, asIs) == "" {
		return nil, errors.New("-on names no worker for an empty input")
	}

	job.places = m.o.each.resultPlaces(in, m.o.OutDir)
	t.JobInputs = m.o.taskJobInputs(in)
	m.o.markOwnJobInputs(t)
	m.describeInput(t, job)

	if m.o.RunOptions.Reuse && m.o.array != nil {
		reuse.SetIndex(t, in.Index)
	}
	return t, nil
}

// draft is bareTask with the names of the files in their place. The task is complete if its input has no files. An error
// says that no retry can complete the task, which is returned all the same.
func (m *taskMaker) draft(in *replacement.Input) (*tasks.Task, error) {
	job := &openJob{Input: *in}
	t, err := m.bareTask(job)
	if err == nil && m.o.each.isUsed() {
		err = m.nameFiles(t, job)
	}
	if err == nil {
		err = t.Validate()
	}
	if err == nil {
		return t, nil
	}

	t = m.template.task(in)
	if t.Validate() != nil { // the agent would reject it
		t = m.template.task(sampleInput(m.template.width, 1, 1))
	}
	t.InputText = tasks.Line(in.Text)
	t.Draft = &tasks.Draft{Reason: printable.Text(err.Error())}
	return t, err
}

// nameFiles makes t a draft if its input has files.
func (m *taskMaker) nameFiles(t *tasks.Task, job *openJob) error {
	files, err := m.o.each.filesOf(&job.Input)
	if err != nil {
		return err
	}

	d := &tasks.Draft{Place: m.place, Stdin: rawtext.Escape(m.o.each.stdin.Fill(&job.Input, asIs))}
	if len(m.o.each.stdin) > 0 && d.Stdin == "" {
		return errors.New("-stdin: the name of the file is empty")
	}
	for _, f := range files {
		d.Files = append(d.Files, tasks.DraftFile{Path: rawtext.Escape(f.Path), Name: rawtext.Escape(f.Name), Pattern: rawtext.Escape(f.Pattern)})
	}
	if d.LacksFiles() {
		t.Draft = d
	}

	if err := m.firstResult(job); err != nil {
		return err
	}
	return transfer.MarkOwnInputs(t, m.o.AddOutputDirs(t))
}

// describeInput sets what lists show of an input, and what fetch and retry need to know.
func (m *taskMaker) describeInput(t *tasks.Task, job *openJob) {
	in := &job.Input
	t.InputText = tasks.Line(in.Text)

	origin := &tasks.Origin{
		Places:   map[string]string{},
		Names:    m.o.table.names,
		Separate: !m.o.appends(),
		On:       m.o.each.on.Fill(in, asIs),
	}
	if in.Values != nil || t.InputText != in.Text {
		origin.Values = allValues(in)
	}
	if in.Seq != int(in.Index)+1 {
		origin.Seq = in.Seq
	}

	// Files whose names differ between inputs share the output directory.
	hasOutDir := m.o.OutDir != "."
	if hasOutDir && slices.ContainsFunc(m.o.each.results, inputPath.isPattern) {
		origin.Places[""] = m.o.OutDir
	}
	if hasOutDir && len(m.o.each.temp) > 0 {
		origin.Places[transfer.TempPlace] = m.o.OutDir
	}

	ownDir := filepath.Join(m.o.OutDir, strconv.Itoa(in.Seq))
	othersMove := len(m.o.Outputs) > 0
	if othersMove {
		origin.Places[""] = ownDir
	}
	if len(m.o.Temp) > 0 {
		origin.Places[transfer.TempPlace] = ownDir
	}
	if t.Checkpoint != nil {
		origin.Places[tasks.CheckpointPlace] = ownDir
	}
	for _, p := range job.places {
		if othersMove || p.Here != filepath.FromSlash(p.Name) {
			origin.Places[p.Name] = p.Here
		}
	}

	isEmpty := origin.Values == nil && len(origin.Places) == 0 && !origin.Separate && origin.Seq == 0 && origin.On == ""
	if !isEmpty {
		t.Origin = origin
	}
}

// firstResult rejects an input whose result would replace the result of an earlier input.
func (m *taskMaker) firstResult(job *openJob) error {
	for _, p := range job.places {
		hash := maphash.String(m.seed, p.Here)
		if first, twice := m.results[hash]; twice && int(first) != job.Seq {
			return fmt.Errorf("its result %s is also the result of input %d", tasks.Shorten(printable.Text(p.Here), 200), first)
		}
		m.results[hash] = int32(job.Seq)
	}
	return nil
}
