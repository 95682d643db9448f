package membership

import (
	"maps"
	"slices"
	"sync"
)

// SeedFailure says why the last try of a seed has failed.
type SeedFailure struct {
	Seed string // as in Config.Seeds
	Err  error
}

// SeedFailures returns the seeds that were tried in vain. It returns none once any seed has answered, until the seeds
// change or this node has lost all other members.
func (p *Pool) SeedFailures() []SeedFailure { return p.seedTries.failures() }

// SettleSeeds ends the reports of SeedFailures as the answer of a seed does. It is for a user who has named another address.
func (p *Pool) SettleSeeds() { p.seedTries.succeed() }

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

func (t *seedTries) fail(seed string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.errs[seed] = err
}

func (t *seedTries) failures() (list []SeedFailure) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.succeeded {
		return nil
	}

	for _, seed := range slices.Sorted(maps.Keys(t.errs)) {
		list = append(list, SeedFailure{seed, t.errs[seed]})
	}
	return list
}
