package mapcmd

import (
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/aspect/slotmark"
	"github.com/scagent/scagent/tasks/aspect/unsent"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// taskMaker makes the tasks of inputs without reading their files. Only one goroutine may use it.
type taskMaker struct {
	o        *mapOptions
	template *taskTemplate
	place    string // where map is running, for unsent.Draft.Place

	// results maps the hash of each result's local path to the number of its input. It stores
	// hashes because there may be millions of paths.
	results map[uint64]int32
	seed    maphash.Seed
}

func newTaskMaker(o *mapOptions, template *taskTemplate) taskMaker {
	return taskMaker{o: o, template: template, place: sender.CurrentPlace().String(), results: map[uint64]int32{}, seed: maphash.MakeSeed()}
}

// itemOf returns the item from which the builder makes an input's task. If it fails with a
// flagError, the caller must not go on to the other inputs.
func (m *taskMaker) itemOf(job *openJob) (item taskbuild.Item, err error) {
	in, each := &job.Input, &m.o.each
	if item.Task, err = m.bareTask(in); err != nil {
		return item, err
	}
	if item.StdinFile, err = each.stdinOf(in); err != nil {
		return item, err
	}
	if item.Files, err = each.filesOf(in); err != nil {
		return item, err
	}

	job.places = each.resultPlaces(in, m.o.OutDir)
	job.outputs = outputs.Of(item.Task)

	item.Env = each.variablesOf(in)
	item.Seq = in.Seq
	item.Places = job.places
	item.OwnPatterns = slices.ContainsFunc(each.results, jobflags.InputPath.IsPattern)
	return item, nil
}

// bareTask returns the task of an input, without the parts that the builder adds.
func (m *taskMaker) bareTask(in *replacement.Input) (*tasks.Task, error) {
	if m.template.name != "" && !utf8.ValidString(in.Text) {
		return nil, flagError{fmt.Errorf("%q isn't valid UTF-8, which function arguments must be", phrase.Shorten(in.Text, 80))}
	}

	if m.template.common.Kind == tasks.File && !utf8.ValidString(in.Text) {
		return nil, errors.New("the input isn't valid UTF-8, which -file requires; hint: upload the script with -in instead")
	}

	if err := m.template.checkPlaces(in); err != nil {
		return nil, err
	}

	t := m.template.task(in)
	if t.UsesSlot && strings.Contains(in.Text, tasks.SlotMark) {
		slotmark.KeepLiteral(t, m.template.withDirAndEnv(&m.o.each, in), m.template.withDirAndEnv(&m.o.each, in.WithMaskedSlotMarks()))
	}

	if err := m.o.each.addCheckpoints(t, in); err != nil {
		return nil, err
	}
	if m.o.each.isUsed() {
		if err := m.o.each.fillTask(t, in); err != nil {
			return nil, err
		}
	}
	if len(m.o.each.on) > 0 && m.o.each.on.Fill(in, asIs) == "" {
		return nil, errors.New("the input is empty, so -on has no worker to run it on")
	}

	m.o.speller.Task(t)
	t.JobInputs = m.o.taskJobInputs(in)
	m.o.markOwnJobInputs(t)
	m.describeInput(t, in)

	if m.o.RunOptions.Reuse && m.o.array != nil {
		reuse.SetIndex(t, in.Index)
	}
	return t, nil
}

// draft returns an input's task for the stored list, with the paths of its files instead of their
// contents. If the input has no files, the task is complete. An error means that no retry could
// complete the task. A substitute task that records the reason is then returned along with the
// error.
func (m *taskMaker) draft(in *replacement.Input) (*tasks.Task, error) {
	job := &openJob{Input: *in}
	t, err := m.outline(job)
	if err == nil {
		return t, nil
	}

	t = m.template.task(in)
	if t.Validate() != nil { // the agent would reject it
		t = m.template.task(sampleInput(m.template.width, 1, 1))
	}
	t.InputText = phrase.Line(in.Text)
	t.Draft = &unsent.Draft{Reason: printable.Text(err.Error())}
	return t, err
}

// outline makes an input's task with the paths of its files instead of their contents.
func (m *taskMaker) outline(job *openJob) (*tasks.Task, error) {
	item, err := m.itemOf(job)
	if err != nil {
		return nil, err
	}
	if err := m.firstResult(job); err != nil {
		return nil, err
	}
	if err := m.o.builder.Outline(&item); err != nil {
		return nil, err
	}

	d := &unsent.Draft{Place: m.place, Stdin: rawtext.Escape(item.StdinFile)}
	for _, f := range item.Files {
		d.Files = append(d.Files, unsent.DraftFile{Path: rawtext.Escape(f.Path), Name: rawtext.Escape(f.Name), Pattern: rawtext.Escape(f.Pattern)})
	}
	if d.LacksFiles() {
		item.Task.Draft = d
	}
	return item.Task, item.Task.Validate()
}

// checkFiles rejects a task that its own files or paths have made invalid. The agent would end the whole batch for it.
func (m *taskMaker) checkFiles(t *tasks.Task) error {
	if len(m.o.each.files) == 0 && t.Project == nil {
		return nil
	}
	return t.Validate()
}

// describeInput records the input in t, for display in task listings and for a later retry.
func (m *taskMaker) describeInput(t *tasks.Task, in *replacement.Input) {
	t.InputText = phrase.Line(in.Text)

	origin := &tasks.Origin{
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

	isEmpty := origin.Values == nil && !origin.Separate && origin.Seq == 0 && origin.On == ""
	if !isEmpty {
		t.Origin = origin
	}
}

// firstResult registers the paths of an input's results. It returns an error if one would overwrite
// the result of an earlier input.
func (m *taskMaker) firstResult(job *openJob) error {
	for _, p := range job.places {
		hash := maphash.String(m.seed, p.Here)
		if first, twice := m.results[hash]; twice && int(first) != job.Seq {
			return fmt.Errorf("its result %s would overwrite the result of input %d", phrase.Shorten(printable.Text(p.Here), 200), first)
		}
		m.results[hash] = int32(job.Seq)
	}
	return nil
}

// claimResults records the result paths of an input that an earlier run has done, so that no other
// input overwrites them.
func (m *taskMaker) claimResults(in *replacement.Input) {
	m.firstResult(&openJob{Input: *in, places: m.o.each.resultPlaces(in, m.o.OutDir)}) // an earlier input may have them too
}
