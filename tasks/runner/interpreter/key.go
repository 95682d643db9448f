package interpreter

import (
	"cmp"
	"context"
	"encoding/binary"
	"hash/maphash"
	"maps"
	"slices"
	"strconv"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outside"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/processor"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/runner/git"
)

// seed is the maphash seed for hashing a task's inline contents. That is done for each call, and
// SHA-256 would take longer than the call itself. The weaker hash is enough because the seed never
// leaves this process, and each key contains its owner's name in full.
var seed = maphash.MakeSeed()

// keyOf returns a key that is equal for all attempts that the same process can serve. The key
// includes secret variables, so a process serves only calls with the same secrets. ownInTree
// reports whether Task.Tree contains any inputs that belong only to this call.
func (r *Runner) keyOf(ctx context.Context, a *execution.Attempt) (_ string, ownInTree bool, err error) {
	t := a.Task
	k := make(key, 0, 512)

	k.addTexts(cmp.Or(t.Owner, a.CallerID), string(t.Kind), t.Interpreter, t.Callee.Version, t.Callee.File)
	k.addTexts(strconv.FormatBool(packsOutputs(t)))
	k.addNumber(uint64(t.Grace))
	k.addNumber(uint64(a.MemoryBytes))
	k.addVariables(a.Env, nil) // these select its GPUs
	k.addVariables(t.Env, t.Callee.OwnEnv)
	k.addEnvironment(a)

	// A project's files may change while a process is alive, so tie the process to one run. A later
	// job must not see what the process has already read from them.
	if p := t.Project; p != nil {
		k.addTexts("project", a.Run.String(), p.Path, p.Alias, p.Start)
	}

	_, inputs := project.Divide(t)
	for i := range inputs {
		if in := &inputs[i]; !workdir.IsOwnInput(t.Callee, in.Name) {
			k.addInput(in)
		}
	}

	if t.Tree != nil {
		index, err := r.trees.of(ctx, a)
		if err != nil {
			return "", false, err
		}

		var shared uint64
		shared, ownInTree = index.sharedSum(t.Callee)
		if shared != 0 {
			k.addTexts("tree")
			k.addNumber(shared)
		}
	}
	return string(k), ownInTree, nil
}

// key is a sequence of fields with their lengths.
type key []byte

func (k *key) addNumber(n uint64) { *k = binary.AppendUvarint(*k, n) }

func (k *key) addTexts(texts ...string) {
	k.addNumber(uint64(len(texts)))
	for _, text := range texts {
		k.addNumber(uint64(len(text)))
		*k = append(*k, text...)
	}
}

func (k *key) addVariables(env map[string]string, except []string) {
	k.addTexts("variables")
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if !slices.Contains(except, name) {
			k.addTexts(name, env[name])
		}
	}
}

func (k *key) addContent(c *tasks.Content) {
	k.addTexts("content", c.Blob)
	k.addNumber(maphash.Bytes(seed, c.Inline))
}

func (k *key) addInput(in *tasks.Input) {
	k.addTexts("input", in.Name)
	k.addNumber(uint64(in.Mode))
	k.addContent(&in.Content)
}

// addEnvironment adds the repository, the home, the mounts, the image and the setup.
func (k *key) addEnvironment(a *execution.Attempt) {
	t := a.Task
	k.addTexts(t.URL, t.Ref, t.Notes[git.PinnedKey], strconv.FormatBool(t.NoSubmodules))
	if t.URL != "" && !git.IsCommit(t.Ref) {
		k.addTexts(a.Run.String()) // the branch may have moved before the next run
	}

	k.addTexts(outside.ForeignWorkTrees(t)...)
	k.addTexts(strconv.FormatBool(t.OwnHome), strconv.FormatBool(t.HostHome))
	for _, m := range t.Mounts {
		k.addTexts("mount", m.Dir, m.Target(), a.Run.String()) // Dir may be another directory in the next run
	}

	if t.Image != nil {
		k.addImage(t.Image)
	}
	if t.Image.IsSnapshot() {
		k.addTexts(a.CallerID) // the process fetches the snapshot's files from this caller
	}
	if t.Setup != nil {
		k.addSetup(t.Setup)
	}
	k.addTexts("end")
}

func (k *key) addImage(image *tasks.Image) {
	k.addTexts("image")
	variant := processor.VariantOf(image)
	if variant == nil {
		return
	}

	k.addTexts(variant.Env...)
	k.addTexts(variant.User)
	for i := range variant.Layers {
		k.addContent(&variant.Layers[i])
	}
}

func (k *key) addSetup(s *tasks.Setup) {
	k.addTexts("setup", s.Line, strconv.FormatBool(s.Apart), strconv.FormatBool(s.WithoutCommit), strconv.FormatBool(s.Copy))
	k.addTexts(s.TaskEnv...)

	for i := range s.Inputs {
		k.addInput(&s.Inputs[i])
	}
	if s.Tree != nil {
		k.addContent(s.Tree)
	}
}
