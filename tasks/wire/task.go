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

// ErrBadSpec is returned for bytes that are not a spec that this program can read.
var ErrBadSpec = errors.New("not a task")

// specVersion is the first byte of a spec, which is the encoded form of a task. The task's
// non-empty fields follow in ascending order. Each consists of its number (u8), its length
// (uvarint) and its value.
//
// A worker can't run a task that has an unknown field below 64. Fields from 64 on are optional, and
// a worker ignores those that it doesn't know.
//
//	number  field
//	1       kind
//	2       name
//	3       packed
//	4       argv
//	5       shell
//	6       args
//	7       content
//	8       interpreter
//	9       url
//	10      ref
//	11      pre
//	12      post
//	13      source
//	14      env
//	15      dir
//	16      stdin
//	17      inputs
//	18      outputs
//	19      tree
//	20      stream of standard input
//	21      packed, as a content, where it takes more than 512 KiB
//	22      need: resources as text, such as gpu=1,memory=8000000000
//	23      uses slot: the worker replaces {%}
//	24      ship: system and processor of the program that has the function, such as linux/amd64
//	25      setup
//	26      image
//	27      checkpoint
//	28      function in Python or Node.js
//	29      patterns of -out-temp
//	30      timeout of the setup, in nanoseconds
//	31      each task gets a plain copy of the setup
//	32      own home
//	33      entrypoint
//	34      mounts: pairs of the directory on the worker and the path in the image
//	35      secret variables, as in env; an announcement does not have them
//	36      how long the directory stays after a failure, in nanoseconds
//	37      terminal: rows and columns (2 bytes each), the value of TERM
//	38      draft, only in journals: reason, standard input, place, user, and a list of path, name and pattern
//	39      project: path, alias, start, job log, umask, a list of program directories, a list of logs, time
//	40      only in an offer or an announcement that would be too long: the lists of the inputs of the task and of its
//	        setup, by DEFLATE; each input has its time and its holder
//	41      field 21 is the only argument, in JSON
//	42      the changes of the project apply whatever the exit status
//	43      the image is a snapshot
//	44      HOME is the real home of the user who runs the task
//	45      patterns for the paths of the project whose changes are not returned
//	46      the interpreter is the shell of the line
//	64      modification times of the inputs
//	65      pack outputs
//	66      no submodules
//	67      text of the input, for people
//	68      user who submitted the task, for the worker's log
//	69      the value of a function may come as a file named "value" if it takes more than 512 KiB
//	70      the caller waits: the task ends when the caller is gone for longer than the lease
//	71      only this worker may run the task
//	72      what the submitter needs to know when it fetches results or runs the task again, in JSON
//	73      time between SIGTERM and SIGKILL, in nanoseconds
//	74      files of earlier jobs, each an id and a pattern; the master replaces them by inputs before it sends the task
//	75      metadata: pairs of name and value, as in env; scagent-sent has the time and the paths of the inputs, in JSON;
//	        scagent-shell-values has the byte ranges of the quoted values in the shell line, such as "5-10 14-20"
//	76      how many patterns at the end of field 18 are those of -out-always
//	77      a byte for each element of field 74: 1 if its files are for the setup
//	78      the owner of the job, USER@HOST
//	79      the name of the job
//	80      a text for each input, then for each of the setup: the id of its holder, or empty
//	81      for each variant of the image: ENTRYPOINT and CMD (lists of texts), WORKDIR and USER (texts)
//	82      work text, and the saved results of each copy of field 27
//	83      the saved names of each copy that has results in field 82
//	84      how many functions wait for the task
//	85      two lists of texts: the own and the rebuilt repositories of field 39
//
// Some fields may be sent only to a worker that advertises support for them in its document, the
// description that each node publishes.
//
// An offer's slots, read as an i32, are -1 for no slot and -2 for all slots. A master sends these
// values, and fields 22 and 23, only to a worker whose document has "resources", an object that
// maps names to amounts. That object always has the entry "-slots 0", which says how many tasks
// without a slot the worker runs at once.
//
// In fields 25 to 28, a list is a count (uvarint) followed by its elements:
//   - 25: flags u8 (1: apart, 2: a tree follows, 4: without the commit), line text, list of the
//     names of the variables that differ between tasks, list of inputs (a file and its time, i64
//     Unix ns), tree content. Sent only to a worker whose document has "setups".
//   - 26: name and digest text, list of variants: platform text, list of NAME=value texts, list of
//     layers (contents, the lowest first). Sent only to a worker whose document has one of the
//     platforms in "images".
//   - 27: list of path texts, interval uvarint (ns; 0: 5 minutes), list of the copies to continue
//     from, the best first: hash text, size and running time uvarint.
//   - 28: file and version text, list of the call's own inputs (texts), list of its own variables
//     (texts). Sent only to a worker whose document has "python" or "node" in "kinds".
//
// # Shipped programs
//
// A task with field 24 has one input, which is the program. A master sends it only to a worker
// whose document has the same text in "ships". The worker starts the program with the argument
// "__scagent_shipped", and with pipes as its standard input and output. The process prints the line
// "scagent: this process serves calls". After that, both pipes carry frames, which consist of a
// kind (u8), a length (u32) and that many bytes. The kinds are:
//   - 1, from the worker: a call, as a msgpack list with the fields of request in
//     tasks/runner/shipped/serve.go; extra elements are ignored
//   - 2, from the worker: the reason to stop the last call (u8)
//   - 3, from the process: a record of the function's log, in JSON
//   - 4, from the process: the attempt's standard error, such as the stack of a panic
//   - 5, from the process: the result: code (u8), encoding (u8), 1 if it must not be retried (u8),
//     1 if the process must not be called again (u8), the text after its length (uvarint), and the
//     value
const specVersion = 1

// These are the field numbers of a spec. New fields get new numbers. A worker rejects a task with
// an unknown field below fieldOptional, because ignoring that field would change what the task
// does.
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

	fieldCompressedInputs = 40 // only in offers and announcements, see AppendOffered
	fieldArgInBlob        = 41
	fieldAppliesAlways    = 42
	fieldSnapshot         = 43 // fieldImage is a snapshot
	fieldHostHome         = 44
	fieldDiscard          = 45
	fieldOwnShell         = 46

	lastRequiredField = fieldOwnShell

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
	// fieldAlways is the number of patterns at the end of fieldOutputs that belong to
	// Task.OutputsAlways. They are stored there so that workers that don't know this field still
	// return those files.
	fieldAlways = 76
	// fieldJobInputsForSetup has a byte for each element of fieldJobInputs: 1 if it is for the setup.
	fieldJobInputsForSetup = 77
	fieldOwner             = 78
	fieldRunName           = 79
	// fieldHolders contains the Content.Holder of each input. A worker that doesn't know this field
	// asks the master, which relays the blobs.
	fieldHolders = 80
	// fieldImageConfig contains the ENTRYPOINT, CMD, WORKDIR and USER of each variant of
	// fieldImage.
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

// AppendTask appends t's spec to b. The spec is the encoding of a task that links and journals use,
// and equal tasks have equal specs. AppendTask does no validation, but DecodeTask rejects a spec
// longer than tasks.MaxSpecBytes.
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
		origin, _ := json.Marshal(t.Origin) // can't fail for strings, integers, booleans and current times
		b = appendBytes(append(b, fieldOrigin), origin)
	}
	if t.Grace > 0 {
		b = appendBytes(append(b, fieldGrace), appendNonNegative(nil, int64(t.Grace)))
	}

	b = listField(b, fieldJobInputs, t.JobInputs, func(b []byte, in tasks.JobInput) []byte {
		b = append(b, in.Job[:]...)
		return appendBytes(b, in.Pattern)
	})
	b = mapField(b, fieldMetadata, t.AllMetadata())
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
	case fieldSnapshot:
		d.markSnapshot(t.Image)
	case fieldImageConfig:
		d.imageConfig(t.Image)
	case fieldCompressedInputs:
		d.compressedInputs(t)
	case fieldHolders:
		d.inputHolders(t)
	case fieldMetadata:
		t.SetAllMetadata(d.env())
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

// appendCounted appends the length of l and then its elements. The function list decodes this
// format.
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
