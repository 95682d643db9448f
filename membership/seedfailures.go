package membership

import (
	"errors"
	"maps"
	"sync"
)

// SeedFailure is for scagent's own use; programs call Agent.JoinError. It says why the last attempt
// to join through a seed address failed.
type SeedFailure struct {
	Seed string // the address, as written in Config.Seeds
	Err  error
}

// SeedFailures is for scagent's own use; programs call Agent.JoinError. It returns the seeds (the
// addresses to join) that have failed to answer. While this node is alone, that includes seeds
// whose first attempt is still in progress.
//
// Once any seed has answered, the result is empty until the seeds change or this node loses all
// other members.
func (p *Pool) SeedFailures() (list []SeedFailure) {
	errs, succeeded := p.seedTries.results()
	if succeeded {
		return nil
	}

	for _, sd := range *p.seeds.Load() {
		err, wasTried := errs[sd.text]
		if !wasTried && p.numAlive() == 0 {
			err = errNoAnswerYet
		}
		if err != nil {
			list = append(list, SeedFailure{sd.text, err})
		}
	}
	return list
}

var errNoAnswerYet = errors.New("it hasn't answered yet")

// SettleSeeds is for scagent's own use. It stops [Pool.SeedFailures] from reporting failures, as if
// a seed had answered. Call it when the user has joined the pool through another address.
func (p *Pool) SettleSeeds() {
	p.seedTries.succeed()
	if p.running() {
		p.noteSeedTry(false, true)
	}
}

// seedTries records the results of trying the seeds, since seedLoop last started over.
type seedTries struct {
	mu        sync.Mutex
	succeeded bool
	errs      map[string]error // by seed
}

func (t *seedTries) reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.succeeded = false
	t.errs = map[string]error{}
}

func (t *seedTries) succeed() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.succeeded = true
}

// record notes an attempt that no other node answered. err is nil if the seed is this node itself.
func (t *seedTries) record(seed string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.errs[seed] = err
}

func (t *seedTries) results() (errs map[string]error, succeeded bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.errs), t.succeeded
}
