package wire

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/notes"
)

// DecodeTask decodes a spec. The task does not refer to b. Empty lists and byte slices become
// nil. It checks only the format; Task.Validate checks the task. Errors wrap ErrBadSpec.
func DecodeTask(b []byte) (tasks.Task, error) {
	if len(b) > tasks.MaxSpecBytes {
		return tasks.Task{}, fmt.Errorf("%w: %d bytes, but the limit is %d; hint: send large contents by hash", ErrBadSpec, len(b), tasks.MaxSpecBytes)
	}

	d := decoder{b: b}
	if v := d.u8(); d.bad || v != specVersion {
		return tasks.Task{}, fmt.Errorf("%w: version %d instead of %d, so the submitter runs a different version of scagent", ErrBadSpec, v, specVersion)
	}

	var t tasks.Task
	for last := byte(0); len(d.b) > 0; {
		field := d.u8()
		f := decoder{b: d.bytes()}

		if d.bad || field <= last {
			return tasks.Task{}, fmt.Errorf("%w: field %d is cut off or out of order", ErrBadSpec, field)
		}

		known := f.taskField(&t, field)
		switch {
		case !known && field < fieldOptional:
			return tasks.Task{}, fmt.Errorf("%w: field %d is unknown, so the submitter runs a newer scagent", ErrBadSpec, field)
		case known && !f.done():
			return tasks.Task{}, fmt.Errorf("%w: field %d is damaged", ErrBadSpec, field)
		}

		last = field
	}
	return t, nil
}

// DecodeLine returns the command line (Task.Line) and the input (Task.InputText) of an encoded task.
func DecodeLine(spec []byte) (line, input string) {
	line, input, _ = Describe(spec)
	return line, input
}

// FunctionName returns the name of the Go function that an encoded task calls. It returns "" for
// other kinds.
func FunctionName(spec []byte) string {
	d := decoder{b: spec}
	d.u8() // the version

	var t tasks.Task
	for len(d.b) > 0 {
		field := d.u8()
		f := decoder{b: d.bytes()}
		if field == fieldKind || field == fieldName {
			f.taskField(&t, field)
		}
	}

	if t.Kind != tasks.Function {
		return ""
	}
	return t.Name
}

// Describe returns the command line, the input and the environment of an encoded task. It decodes
// only the fields that it needs, because the master calls it for each result.
func Describe(spec []byte) (line, input string, environment *tasks.Environment) {
	d := decoder{b: spec}
	d.u8() // the version

	var t tasks.Task
	for len(d.b) > 0 {
		field := d.u8()
		f := decoder{b: d.bytes()}
		switch field {
		case fieldKind, fieldName, fieldArgv, fieldShell, fieldArgs, fieldURL, fieldSource, fieldInputText:
			f.taskField(&t, field)
		case fieldSetup:
			f.u8() // the flags
			t.Setup = &tasks.Setup{Line: f.text()}
		case fieldImage:
			t.Image = &tasks.Image{Name: f.text(), Digest: f.text()}
		case fieldCallee:
			t.Callee = &tasks.Callee{File: f.text()}
		}
	}
	return t.Line(), t.InputText, t.Environment()
}

// taskField decodes one field into t; d has the value of the field. It returns false for an unknown
// field.
func (d *decoder) taskField(t *tasks.Task, field byte) bool {
	switch field {
	case fieldKind:
		t.Kind = d.kind()
	case fieldName:
		t.Name = d.rest()
	case fieldPacked:
		t.Packed = d.restBytes()
	case fieldArgv:
		t.Argv = d.texts()
	case fieldShell:
		t.Shell = d.rest()
	case fieldArgs:
		t.Args = list(d, 1, func() json.RawMessage { return slices.Clone(d.bytes()) })
	case fieldContent, fieldArguments:
		t.Content = d.ownContent()
	case fieldInterpreter:
		t.Interpreter = d.rest()
	case fieldURL:
		t.URL = d.rest()
	case fieldRef:
		t.Ref = d.rest()
	case fieldPre:
		t.Pre = list(d, 1, d.texts)
	case fieldPost:
		t.Post = list(d, 1, d.texts)
	case fieldSource:
		t.Source = d.rest()
	case fieldEnv:
		t.Env = d.env()
	case fieldDir:
		t.Dir = d.rest()
	case fieldStdin:
		t.Stdin = d.ownContent()
	case fieldInputs:
		t.Inputs = list(d, minFileBytes, func() tasks.Input {
			return tasks.Input{Name: d.text(), Mode: d.mode(), Content: *d.ownContent()}
		})
	case fieldOutputs:
		t.Outputs = d.texts()
	case fieldTree:
		t.Tree = d.ownContent()
	case fieldStdinStream:
		t.StdinStream = d.rest()
	case fieldNeed:
		t.Need = d.rest()
	case fieldUsesSlot:
		t.UsesSlot = true
	case fieldShip:
		t.Ship = d.rest()
	case fieldSetup:
		t.Setup = d.setup()
	case fieldImage:
		t.Image = d.image()
	case fieldCheckpoint:
		t.Checkpoint = d.checkpoint()
	case fieldCallee:
		t.Callee = d.callee()
	case fieldOutputsTemp:
		t.OutputsTemp = d.texts()
	case fieldSetupTimeout, fieldSetupCopy:
		d.setupOption(t.Setup, field)
	case fieldKeepFailed:
		t.KeepFailed = time.Duration(d.nonNegative())
	case fieldOwnHome:
		t.OwnHome = true
	case fieldHostHome:
		t.HostHome = true
	case fieldOwnShell: // fieldInterpreter says the same
	case fieldDiscard:
		t.Discard = d.texts()
	case fieldEntrypoint:
		t.Entrypoint = true
	case fieldMounts:
		t.Mounts = list(d, minMountBytes, d.mount)
	case fieldSecretEnv:
		t.SecretEnv = d.env()
	case fieldTerminal:
		t.Terminal = d.terminal()
	case fieldSavedResults:
		d.savedResults(t.Checkpoint)
	case fieldSavedNames:
		d.savedNames(t.Checkpoint)
	case fieldDraft:
		t.Draft = d.draft()
	case fieldProject:
		t.Project = d.project()
	case fieldRepositories:
		d.repositories(t.Project)
	case fieldCacheDirs:
		d.cacheDirs(t.Project)
	case fieldSnapshot:
		d.markSnapshot(t.Image)
	case fieldImageConfig:
		d.imageConfig(t.Image)
	case fieldCompressedInputs:
		d.compressedInputs(t)
	case fieldHolders:
		d.inputHolders(t)
	case fieldMetadata:
		notes.SetAllMetadata(t, d.env())
	case fieldAlways:
		d.splitOutputs(t)
	case fieldInputTimes:
		times := list(d, 8, d.time)
		if len(times) != len(t.Inputs) {
			d.fail()
			break
		}
		for i := range times {
			t.Inputs[i].ModTime = times[i]
		}
	case fieldPackOutputs:
		t.PackOutputs = true
	case fieldNoSubmodules:
		t.NoSubmodules = true
	case fieldInputText:
		t.InputText = d.rest()
	case fieldBy:
		t.By = d.rest()
	case fieldOwner:
		t.Owner = d.rest()
	case fieldRunName:
		t.RunName = d.rest()
	case fieldArgInBlob:
		t.ArgInBlob = true
	case fieldAppliesAlways:
		t.Always = true
	case fieldFileValue:
		t.FileValue = true
	case fieldAwaited:
		t.Awaited = true
	case fieldDepth:
		t.Depth = int(d.uvarint(math.MaxInt32))
	case fieldBound:
		t.Bound = true
	case fieldOrigin:
		t.Origin = d.origin()
	case fieldGrace:
		t.Grace = time.Duration(d.nonNegative())
	case fieldJobInputs:
		t.JobInputs = list(d, 1+len(tasks.ID{}), func() tasks.JobInput { return tasks.JobInput{Job: d.id(), Pattern: d.text()} })
	case fieldJobInputsForSetup:
		d.jobInputsForSetup(t.JobInputs)
	default:
		return false
	}
	return true
}

// splitOutputs reads a count, and moves that many patterns from the end of t.Outputs to t.OutputsAlways.
func (d *decoder) splitOutputs(t *tasks.Task) {
	n := int(d.uvarint(math.MaxInt32))
	if n == 0 || n > len(t.Outputs) {
		d.fail()
		return
	}

	first := len(t.Outputs) - n
	t.OutputsAlways = t.Outputs[first:]
	t.Outputs = t.Outputs[:first:first]
	if first == 0 {
		t.Outputs = nil
	}
}

// origin decodes an Origin. It is a separate function so that the caller's task doesn't escape to
// the heap.
func (d *decoder) origin() *tasks.Origin {
	o := &tasks.Origin{}
	if err := json.Unmarshal(d.restBytes(), o); err != nil {
		d.fail()
	}

	*o = o.Unescaped()
	return o
}

// content reads a content whose bytes alias the body.
func (d *decoder) content() tasks.Content {
	return tasks.Content{Inline: d.bytes(), Blob: d.text(), Size: d.nonNegative()}
}

// ownContent reads a content with a copy of its bytes.
func (d *decoder) ownContent() *tasks.Content {
	c := d.content()
	c.Inline = slices.Clone(c.Inline)
	return &c
}

func (d *decoder) mode() uint32 { return uint32(d.uvarint(math.MaxUint32)) }

// rest reads the rest of the body as a string.
func (d *decoder) rest() string { return string(d.next(len(d.b))) }

// restBytes returns a copy of the rest of the body.
func (d *decoder) restBytes() []byte { return slices.Clone(d.next(len(d.b))) }

// kind reads the rest of the body as a kind. It allocates nothing for known kinds.
func (d *decoder) kind() tasks.Kind {
	b := d.next(len(d.b))
	for _, k := range [...]tasks.Kind{tasks.Function, tasks.Command, tasks.File, tasks.Git, tasks.JS, tasks.Python, tasks.Node} {
		if string(b) == string(k) {
			return k
		}
	}
	return tasks.Kind(b)
}

func (d *decoder) texts() []string { return list(d, 1, d.text) }

// env reads pairs of name and value. The names must be in ascending order, which excludes duplicates.
func (d *decoder) env() map[string]string {
	n := d.count(2)
	env := make(map[string]string, n)

	last := ""
	for i := range n {
		k := d.text()
		if i > 0 && k <= last {
			d.fail()
		}
		env[k] = d.text()
		last = k
	}
	return env
}

// list reads a count and that many elements, each at least size bytes long.
func list[T any](d *decoder, size int, elem func() T) []T {
	n := d.count(size)
	if n == 0 {
		return nil
	}

	l := make([]T, n)
	for i := range l {
		l[i] = elem()
		if d.bad {
			return nil
		}
	}
	return l
}
