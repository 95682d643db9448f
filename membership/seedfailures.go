package membership

import (
	"errors"
	"maps"
	"sync"
)

// SeedFailure says why the last try of a seed has failed.
type SeedFailure struct {
	Seed string // as in Config.Seeds
	Err  error
}

// SeedFailures returns the seeds that were tried in vain. It returns none once any seed has answered, until the seeds
// change or this node has lost all other members.
// While this node is alone, a seed counts from the start of its first try.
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

// SettleSeeds ends the reports of SeedFailures as the answer of a seed does. It is for a user who has named another address.
func (p *Pool) SettleSeeds() {
	p.seedTries.succeed()
	if p.running() {
		p.noteSeedTry(false, true)
	}
}

// seedTries has the results of one round of seedLoop.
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

// record notes a try without an answer. err is nil if the seed is this node.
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
