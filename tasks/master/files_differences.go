package master

import (
	"crypto/sha256"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/holdings"
	"github.com/scagent/scagent/tasks/wire"
)

// Results are downloaded as differences from their task's inputs. The worker is allowed to read
// those inputs anyway, so this reveals nothing about other jobs.

// resultKin lists the inputs of a task that can serve as bases when its results are downloaded as
// differences. The zero value has no bases.
type resultKin struct {
	bases  []blob.Member
	family string // see project.Family; empty if the task has no project

	isLinkSlow bool // according to the speed that the worker reported
}

// newResultKin collects the bases from a task's spec. It returns the zero value if the spec is
// invalid.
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

// of returns the relatives of f. A project's files are downloaded as differences on any link, and
// other files only on slow links.
func (k *resultKin) of(f *tasks.OutputFile) blob.Kin {
	return blob.Kin{
		Bases:     append([]blob.Member{}, k.bases...), // not nil
		Name:      project.ResultName(f),
		OnAnyLink: k.family != "" || k.isLinkSlow && len(k.bases) > 0,
	}
}

// resultsKey returns the key in Config.Hints that stands for the latest results of a project. The
// worker with those results is preferred, because the next version of the project contains their
// files.
func resultsKey(family string) holdings.Key {
	sum := sha256.Sum256([]byte(family))
	return holdings.Key(sum[:len(holdings.Key{})])
}

// noteLatestResults records that node, and no other worker, has the latest results of a project.
func (m *Master) noteLatestResults(family, node string) {
	key := resultsKey(family)
	for _, earlier := range m.cfg.Hints.Holders(key) {
		m.cfg.Hints.Forget(key, earlier)
	}
	m.cfg.Hints.Note(key, node)
}
