package master

import (
	"context"
	"crypto/sha256"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/hints"
	"github.com/scagent/scagent/tasks/wire"
)

// Results travel as differences to the inputs of their task. The worker may read these, so it learns nothing of other jobs.

// resultKin describes the inputs of a task, for the transfer of its results. The zero value has none.
type resultKin struct {
	bases  []blob.Member
	family string // empty without a project

	isLinkSlow bool // as the worker has reported it
}

// newResultKin returns the zero value for an invalid spec.
func newResultKin(spec []byte, workerSpeed int64) resultKin {
	t, err := wire.DecodeTask(spec)
	if err != nil {
		return resultKin{}
	}

	k := resultKin{isLinkSlow: workerSpeed > 0 && workerSpeed < blob.ChunkSpeed}
	k.addBases(t.Inputs, t.Tree)
	if t.Setup != nil {
		k.addBases(t.Setup.Inputs, t.Setup.Tree)
	}

	if t.Project != nil {
		k.family = project.Family(&t)
	}
	return k
}

func (k *resultKin) addBases(inputs []tasks.Input, tree *tasks.Content) {
	if tree != nil {
		inputs = slices.Concat(inputs, []tasks.Input{{Content: *tree}})
	}

	for _, in := range inputs {
		if project.IsPart(in) {
			in.Name = ""
		}
		if in.Blob != "" {
			k.bases = append(k.bases, blob.Member{Hash: in.Blob, Name: in.Name})
		}
	}
}

// addTo returns the context for the transfer of a file. That of a project travels as a difference on any link.
func (k *resultKin) addTo(ctx context.Context, f *tasks.OutputFile) context.Context {
	isOfProject := k.family != ""
	if !isOfProject && len(k.bases) == 0 {
		return ctx
	}

	return blob.WithKin(ctx, blob.Kin{
		Family:         k.family,
		Bases:          append([]blob.Member{}, k.bases...), // not nil
		Name:           project.ResultName(f),
		OnlyOnSlowLink: !isOfProject && !k.isLinkSlow,
	})
}

// resultsKey names the latest results of a project among the hints. The next version of the project has their files.
func resultsKey(family string) hints.Key {
	sum := sha256.Sum256([]byte(family))
	return hints.Key(sum[:len(hints.Key{})])
}

// noteLatestResults makes a worker the only holder of resultsKey.
func (m *Master) noteLatestResults(family, node string) {
	key := resultsKey(family)
	for _, earlier := range m.cfg.Hints.Holders(key) {
		m.cfg.Hints.Forget(key, earlier)
	}
	m.cfg.Hints.Note(key, node)
}
