package wire

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
)

// ErrBadSpec is returned for bytes that are not a spec of this or an older version.
var ErrBadSpec = errors.New("not a task")

// specVersion is the first byte of a spec; see the package comment for the format.
const specVersion = 1

// The fields of a spec. New fields get new numbers. A worker rejects a task with an unknown field
// below fieldOptional, because without this field it would run another task.
const (
	fieldKind        = 1
	fieldName        = 2
	fieldPacked      = 3
	fieldArgv        = 4
	fieldShell       = 5
	fieldArgs        = 6
	fieldContent     = 7
	fieldInterpreter = 8
	fieldURL         = 9
	fieldRef         = 10
	fieldPre         = 11
	fieldPost        = 12
	fieldSource      = 13
	fieldEnv         = 14
	fieldDir         = 15
	fieldStdin       = 16
	fieldInputs      = 17
	fieldOutputs     = 18
	fieldTree        = 19
	fieldStdinStream = 20
	fieldArguments   = 21 // the value of fieldPacked as a content, if it is large
	fieldNeed        = 22
	fieldUsesSlot    = 23
	fieldShip        = 24
	fieldSetup       = 25
	fieldImage       = 26
	fieldCheckpoint  = 27
	fieldCallee      = 28
	fieldOutputsTemp = 29

	fieldSetupTimeout = 30 // nanoseconds
	fieldSetupCopy    = 31
	fieldOwnHome      = 32
	fieldEntrypoint   = 33
	fieldMounts       = 34
	fieldSecretEnv    = 35
	fieldKeepFailed   = 36 // nanoseconds
	fieldTerminal     = 37
	fieldDraft        = 38 // only in journals
	fieldProject      = 39

	fieldCompressedInputs = 40 // only in offers, see AppendOffered
	fieldArgInBlob        = 41
	fieldAppliesAlways    = 42
	fieldSnapshot         = 43 // fieldImage is a snapshot
	fieldHostHome         = 44
	fieldDiscard          = 45
	fieldOwnShell         = 46

	// Optional fields: a worker ignores those that it does not know.
	fieldOptional     = 64
	fieldInputTimes   = 64 // one for each input: Unix nanoseconds, 0 for none
	fieldPackOutputs  = 65
	fieldNoSubmodules = 66
	fieldInputText    = 67
	fieldBy           = 68
	fieldFileValue    = 69
	fieldAwaited      = 70
	fieldBound        = 71
	fieldOrigin       = 72 // in JSON
	fieldGrace        = 73 // nanoseconds
	fieldJobInputs    = 74 // only in journals: the master replaces it by inputs
	fieldMetadata     = 75
	// fieldAlways is how many patterns at the end of fieldOutputs are Task.OutputsAlways. So workers that
	// do not know it return these files too.
	fieldAlways = 76
	// fieldJobInputsForSetup has a byte for each element of fieldJobInputs: 1 if it is for the setup.
	fieldJobInputsForSetup = 77
	fieldOwner             = 78
	fieldRunName           = 79
	// fieldHolders has the Content.Holder of each input. Workers that do not know it ask the master, which passes the
	// blobs on.
	fieldHolders = 80
	// fieldImageConfig has the ENTRYPOINT, CMD, WORKDIR and USER of each variant of fieldImage. Workers that do not know it
	// reject the tasks that need it, for fieldOwnHome or fieldEntrypoint.
	fieldImageConfig  = 81
	fieldSavedResults = 82
	fieldSavedNames   = 83
	fieldDepth        = 84
	fieldRepositories = 85
)

// The shortest encodings of a content, a file and a step: all texts are empty, all numbers zero.
const (
	minContentBytes = 3
	minFileBytes    = 2 + minContentBytes
	minStepBytes    = 4
)

// AppendTask appends the spec of t to b: its encoding for links and journals. Equal tasks have equal
// specs. AppendTask checks nothing. DecodeTask rejects a spec longer than tasks.MaxSpecBytes.
func AppendTask(b []byte, t *tasks.Task) []byte {
	return appendHighFields(appendLowFields(b, t), t)
}

// appendLowFields appends the version, and the fields below fieldCompressedInputs.
func appendLowFields(b []byte, t *tasks.Task) []byte {
	b = append(b, specVersion)

	b = textField(b, fieldKind, string(t.Kind))
	b = textField(b, fieldName, t.Name)
	if len(t.Packed) > 0 {
		b = appendBytes(append(b, fieldPacked), t.Packed)
	}
	b = listField(b, fieldArgv, t.Argv, appendBytes[string])
	b = textField(b, fieldShell, t.Shell)
	b = listField(b, fieldArgs, t.Args, appendBytes[json.RawMessage])
	if t.Kind != tasks.Function {
		b = contentField(b, fieldContent, t.Content)
	}

	b = textField(b, fieldInterpreter, t.Interpreter)
	b = textField(b, fieldURL, t.URL)
	b = textField(b, fieldRef, t.Ref)
	b = listField(b, fieldPre, t.Pre, appendTexts)
	b = listField(b, fieldPost, t.Post, appendTexts)
	b = textField(b, fieldSource, t.Source)

	b = mapField(b, fieldEnv, t.Env)
	b = textField(b, fieldDir, t.Dir)
	b = contentField(b, fieldStdin, t.Stdin)
	b = listField(b, fieldInputs, t.Inputs, func(b []byte, in tasks.Input) []byte {
		return appendFile(b, in.Name, in.Mode, &in.Content)
	})
	b = listField(b, fieldOutputs, t.AllOutputs(), appendBytes[string])
	b = contentField(b, fieldTree, t.Tree)
	b = textField(b, fieldStdinStream, t.StdinStream)

	if t.Kind == tasks.Function {
		b = contentField(b, fieldArguments, t.Content)
	}
	b = textField(b, fieldNeed, t.Need)
	b = flagField(b, fieldUsesSlot, t.UsesSlot)
	b = textField(b, fieldShip, t.Ship)
	b = setupField(b, t.Setup)
	b = imageField(b, t.Image)
	b = checkpointField(b, t.Checkpoint)
	b = calleeField(b, t.Callee)
	b = listField(b, fieldOutputsTemp, t.OutputsTemp, appendBytes[string])

	b = setupOptionFields(b, t.Setup)
	b = flagField(b, fieldOwnHome, t.OwnHome)
	b = flagField(b, fieldEntrypoint, t.Entrypoint)
	b = listField(b, fieldMounts, t.Mounts, appendMount)
	b = mapField(b, fieldSecretEnv, t.SecretEnv)
	if t.KeepFailed > 0 {
		b = appendBytes(append(b, fieldKeepFailed), appendNonNegative(nil, int64(t.KeepFailed)))
	}
	b = terminalField(b, t.Terminal)
	b = draftField(b, t.Draft)
	b = projectField(b, t.Project)

	return b
}

// appendHighFields appends the fields above fieldCompressedInputs, in the order of their numbers.
func appendHighFields(b []byte, t *tasks.Task) []byte {
	b = flagField(b, fieldArgInBlob, t.ArgInBlob)
	b = flagField(b, fieldAppliesAlways, t.Always)
	b = flagField(b, fieldSnapshot, t.Image.IsSnapshot())
	b = flagField(b, fieldHostHome, t.HostHome)
	b = listField(b, fieldDiscard, t.Discard, appendBytes[string])
	b = flagField(b, fieldOwnShell, t.Kind == tasks.Command && t.Interpreter != "")

	hasTime := func(in tasks.Input) bool { return !in.ModTime.IsZero() }
	if slices.ContainsFunc(t.Inputs, hasTime) {
		b = listField(b, fieldInputTimes, t.Inputs, func(b []byte, in tasks.Input) []byte {
			return appendTime(b, in.ModTime)
		})
	}

	b = flagField(b, fieldPackOutputs, t.PackOutputs)
	b = flagField(b, fieldNoSubmodules, t.NoSubmodules)
	b = textField(b, fieldInputText, t.InputText)
	b = textField(b, fieldBy, t.By)
	b = flagField(b, fieldFileValue, t.FileValue)
	b = flagField(b, fieldAwaited, t.Awaited)
	b = flagField(b, fieldBound, t.Bound)

	if t.Origin != nil {
		origin, _ := json.Marshal(t.Origin) // it has only texts
		b = appendBytes(append(b, fieldOrigin), origin)
	}
	if t.Grace > 0 {
		b = appendBytes(append(b, fieldGrace), appendNonNegative(nil, int64(t.Grace)))
	}

	b = listField(b, fieldJobInputs, t.JobInputs, func(b []byte, in tasks.JobInput) []byte {
		b = append(b, in.Job[:]...)
		return appendBytes(b, in.Pattern)
	})
	b = mapField(b, fieldMetadata, t.Metadata)
	if n := len(t.OutputsAlways); n > 0 {
		b = appendBytes(append(b, fieldAlways), binary.AppendUvarint(nil, uint64(n)))
	}
	b = jobInputsForSetupField(b, t.JobInputs)
	b = textField(b, fieldOwner, t.Owner)
	b = textField(b, fieldRunName, t.RunName)
	b = holdersField(b, t)
	b = imageConfigField(b, t.Image)
	b = savedResultsField(b, t.Checkpoint)
	b = savedNamesField(b, t.Checkpoint)
	if t.Depth > 0 {
		b = appendBytes(append(b, fieldDepth), binary.AppendUvarint(nil, uint64(t.Depth)))
	}
	return repositoriesField(b, t.Project)
}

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

// Describe is DecodeLine, and also returns Task.Environment. It decodes only the fields that these need, because
// the master calls it for each result.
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
	case fieldOwnShell: // it only keeps older workers from ignoring fieldInterpreter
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
	case fieldSnapshot:
		d.markSnapshot(t.Image)
	case fieldImageConfig:
		d.imageConfig(t.Image)
	case fieldCompressedInputs:
		d.compressedInputs(t)
	case fieldHolders:
		d.inputHolders(t)
	case fieldMetadata:
		t.Metadata = d.env()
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

// origin decodes an Origin. It is a function of its own so that the task stays on the stack.
func (d *decoder) origin() *tasks.Origin {
	o := &tasks.Origin{}
	if err := json.Unmarshal(d.restBytes(), o); err != nil {
		d.fail()
	}

	*o = o.Unescaped()
	return o
}

func textField(b []byte, field byte, s string) []byte {
	if s == "" {
		return b
	}
	return appendBytes(append(b, field), s)
}

// flagField appends a field without a value if it is set.
func flagField(b []byte, field byte, set bool) []byte {
	if set {
		b = append(b, field, 0)
	}
	return b
}

// listField appends a field with a list, unless that is empty. It first encodes the list into a slice
// of its own, because the field begins with its length.
func listField[T any](b []byte, field byte, l []T, add func([]byte, T) []byte) []byte {
	if len(l) == 0 {
		return b
	}
	return appendBytes(append(b, field), appendCounted(nil, l, add))
}

// mapField appends pairs of name and value, sorted by name, unless the map is empty.
func mapField(b []byte, field byte, m map[string]string) []byte {
	if len(m) == 0 {
		return b
	}

	names := slices.Sorted(maps.Keys(m))
	return listField(b, field, names, func(b []byte, name string) []byte {
		b = appendBytes(b, name)
		return appendBytes(b, m[name])
	})
}

func contentField(b []byte, field byte, c *tasks.Content) []byte {
	if c == nil {
		return b
	}
	return appendBytes(append(b, field), appendContent(nil, c))
}

// appendCounted appends a count and the elements, which the function list reads.
func appendCounted[T any](b []byte, l []T, add func([]byte, T) []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(l)))
	for _, e := range l {
		b = add(b, e)
	}
	return b
}

func appendTexts(b []byte, l []string) []byte { return appendCounted(b, l, appendBytes[string]) }

func appendFile(b []byte, name string, mode uint32, c *tasks.Content) []byte {
	b = appendBytes(b, name)
	b = binary.AppendUvarint(b, uint64(mode))
	return appendContent(b, c)
}

func appendContent(b []byte, c *tasks.Content) []byte {
	b = appendBytes(b, c.Inline)
	b = appendBytes(b, c.Blob)
	return appendNonNegative(b, c.Size)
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
