package api

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"unicode/utf8"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// taskBytes contains base64 versions of the task fields that can hold invalid UTF-8, which a JSON
// string can't represent. Each field is sent either entirely as text or entirely as base64.
type taskBytes struct {
	ArgvBase64    [][]byte          `json:"argv_base64,omitempty"`
	ShellBase64   []byte            `json:"shell_base64,omitempty"`
	NameBase64    []byte            `json:"name_base64,omitempty"`
	RefBase64     []byte            `json:"ref_base64,omitempty"`
	ArgsBase64    [][]byte          `json:"args_base64,omitempty"` // only for tasks of the kind file
	PreBase64     [][][]byte        `json:"pre_base64,omitempty"`
	PostBase64    [][][]byte        `json:"post_base64,omitempty"`
	EnvBase64     map[string][]byte `json:"env_base64,omitempty"`
	SecretBase64  map[string][]byte `json:"secret_env_base64,omitempty"`
	DirBase64     []byte            `json:"dir_base64,omitempty"`
	OutputsBase64 [][]byte          `json:"outputs_base64,omitempty"`
	AlwaysBase64  [][]byte          `json:"outputs_always_base64,omitempty"`
	TempBase64    [][]byte          `json:"outputs_temp_base64,omitempty"`
}

// splitBytes moves fields that are not UTF-8 from t to their base64 versions.
func splitBytes(t *tasks.Task) (b taskBytes) {
	t.Argv, b.ArgvBase64 = splitList(t.Argv)
	t.Shell, b.ShellBase64 = splitText(t.Shell)
	t.Name, b.NameBase64 = splitText(t.Name)
	t.Dir, b.DirBase64 = splitText(t.Dir)
	t.Ref, b.RefBase64 = splitText(t.Ref)
	t.Outputs, b.OutputsBase64 = splitList(t.Outputs)
	t.OutputsAlways, b.AlwaysBase64 = splitList(t.OutputsAlways)
	t.OutputsTemp, b.TempBase64 = splitList(t.OutputsTemp)
	t.Pre, b.PreBase64 = splitLists(t.Pre)
	t.Post, b.PostBase64 = splitLists(t.Post)
	t.Env, b.EnvBase64 = splitEnv(t.Env)
	t.SecretEnv, b.SecretBase64 = splitEnv(t.SecretEnv)
	t.JobInputs = convertPatterns(t.JobInputs, rawtext.Escape)

	if t.Kind == tasks.File && slices.ContainsFunc(t.Args, func(a json.RawMessage) bool { return !utf8.Valid(a) }) {
		b.ArgsBase64 = each(t.Args, func(a json.RawMessage) []byte {
			word, _ := tasks.Word(a) // Validate reports invalid words
			return []byte(word)
		})
		t.Args = nil
	}
	return b
}

// join moves the base64 versions back into t. It returns an error if a field has both forms.
func (b *taskBytes) join(t *tasks.Task) error {
	t.JobInputs = convertPatterns(t.JobInputs, rawtext.Unescape)

	return cmp.Or(
		joinField("argv", &t.Argv, b.ArgvBase64, textsOf),
		joinField("shell", &t.Shell, b.ShellBase64, textOf),
		joinField("name", &t.Name, b.NameBase64, textOf),
		joinField("ref", &t.Ref, b.RefBase64, textOf),
		joinField("args", &t.Args, b.ArgsBase64, wordsOf),
		joinField("pre", &t.Pre, b.PreBase64, listsOf),
		joinField("post", &t.Post, b.PostBase64, listsOf),
		joinField("env", &t.Env, b.EnvBase64, envOf),
		joinField("secret_env", &t.SecretEnv, b.SecretBase64, envOf),
		joinField("dir", &t.Dir, b.DirBase64, textOf),
		joinField("outputs", &t.Outputs, b.OutputsBase64, textsOf),
		joinField("outputs_always", &t.OutputsAlways, b.AlwaysBase64, textsOf),
		joinField("outputs_temp", &t.OutputsTemp, b.TempBase64, textsOf),
	)
}

// convertPatterns returns a copy of inputs with convert applied to each pattern.
func convertPatterns(inputs []tasks.JobInput, convert func(string) string) []tasks.JobInput {
	inputs = slices.Clone(inputs)
	for i := range inputs {
		inputs[i].Pattern = convert(inputs[i].Pattern)
	}
	return inputs
}

// joinField sets a field to its base64 version, if there is one.
func joinField[Text, Bytes any](name string, field *Text, version Bytes, convert func(Bytes) Text) error {
	if reflect.ValueOf(version).IsNil() {
		return nil
	}
	if !reflect.ValueOf(*field).IsZero() {
		return BadTask("task.%s and task.%[1]s_base64 can't be used together", name)
	}

	*field = convert(version)
	return nil
}

func isOdd(s string) bool { return !utf8.ValidString(s) }

// each returns the results of f for the elements of a list.
func each[From, To any](list []From, f func(From) To) []To {
	out := make([]To, len(list))
	for i, e := range list {
		out[i] = f(e)
	}
	return out
}

func bytesOf(s string) []byte { return []byte(s) }

func textOf(b []byte) string { return string(b) }

func splitText(s string) (string, []byte) {
	if isOdd(s) {
		return "", []byte(s)
	}
	return s, nil
}

func splitList(l []string) ([]string, [][]byte) {
	if slices.ContainsFunc(l, isOdd) {
		return nil, each(l, bytesOf)
	}
	return l, nil
}

func splitLists(l [][]string) ([][]string, [][][]byte) {
	if slices.ContainsFunc(slices.Concat(l...), isOdd) {
		return nil, each(l, func(s []string) [][]byte { return each(s, bytesOf) })
	}
	return l, nil
}

func splitEnv(env map[string]string) (map[string]string, map[string][]byte) {
	if len(env) == 0 || !slices.ContainsFunc(slices.Collect(maps.Values(env)), isOdd) {
		return env, nil
	}

	encoded := map[string][]byte{}
	for k, v := range env {
		encoded[k] = []byte(v)
	}
	return nil, encoded
}

func textsOf(b [][]byte) []string { return each(b, textOf) }

func listsOf(b [][][]byte) [][]string { return each(b, textsOf) }

func wordsOf(b [][]byte) []json.RawMessage { return each(textsOf(b), tasks.JSONWord) }

func envOf(b map[string][]byte) map[string]string {
	env := map[string]string{}
	for k, v := range b {
		env[k] = string(v)
	}
	return env
}
