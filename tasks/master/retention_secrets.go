package master

import (
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/inherited"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// When a job is only kept because nobody has read its results, the values of its secret and
// inherited variables are removed. Their names are kept, so that a retry can say what is missing.

// removeSecrets removes the values of secret variables from the records of ended runs. After an
// error, the next start of the master tries again.
func (m *Master) removeSecrets(ctx context.Context, items []*retention.Item) {
	for _, e := range items {
		for i := 0; i < len(e.Blocks) && ctx.Err() == nil; i++ {
			m.removeSecretsOfBlock(e, e.Blocks[i].First)
		}
		if ctx.Err() != nil {
			return
		}

		rec, err := m.archive.Submission(e.ID)
		if err != nil {
			continue
		}

		spec := &rec.Spec
		if rec.List != nil {
			spec = &rec.List.Common
		}
		if hadSecrets := removeSecretsOfSpec(spec); hadSecrets {
			m.replaceRecord(e, journal.Record{Kind: record.KindRun, ID: e.ID, Value: rec.Encode()})
		}
	}
}

func (m *Master) removeSecretsOfBlock(e *retention.Item, first tasks.ID) {
	block, err := record.Read[record.Block](m.cfg.Journal, record.KindBlock, first)
	if err != nil {
		return
	}

	hadSecrets := false
	for i := range block.Specs {
		hadSecrets = removeSecretsOfSpec(&block.Specs[i]) || hadSecrets
	}
	if hadSecrets {
		m.replaceRecord(e, journal.Record{Kind: record.KindBlock, ID: first, Value: block.Encode()})
		m.archive.ForgetBlock()
	}
}

func removeSecretsOfSpec(spec *[]byte) (hadSecrets bool) {
	t, err := wire.DecodeTask(*spec)
	if err != nil {
		return false
	}

	hadSecrets = inherited.RemoveValues(&t)
	for name, value := range t.SecretEnv {
		hadSecrets = hadSecrets || value != taskmeta.RemovedSecret
		t.SecretEnv[name] = taskmeta.RemovedSecret
	}
	if hadSecrets {
		*spec = wire.AppendTask(nil, &t)
	}
	return hadSecrets
}

// replaceRecord rewrites a record that belongs to e and waits for the write, unless e has been
// removed in the meantime.
func (m *Master) replaceRecord(e *retention.Item, r journal.Record) {
	m.mu.Lock()
	if m.retention.Item(e.ID) == e && !m.closed {
		m.write(r)
	}
	m.mu.Unlock()

	m.syncJournal()
}
