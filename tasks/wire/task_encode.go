package wire

import (
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/notes"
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
	b = mapField(b, fieldMetadata, notes.AllMetadata(t))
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
	b = repositoriesField(b, t.Project)
	return cacheDirsField(b, t.Project)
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
