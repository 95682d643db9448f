//go:build integration

package scenarios

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
)

const cachedInputBytes = 1 << 20

// cacheInput leaves an input in the cache of a worker.
func (p *savingPool) cacheInput(worker string) {
	p.t.Helper()
	p.must(os.WriteFile("data", make([]byte, cachedInputBytes), 0o644))
	id := p.run(0, "submit -q -detach -on %s -in data train", worker)

	program := p.next("")
	time.Sleep(time.Second)
	program.exit <- 0
	p.run(0, "wait %s", id)
	time.Sleep(time.Second)
}

func (p *savingPool) caches(flags string) (hosts []api.HostCache) {
	p.t.Helper()
	p.must(json.Unmarshal([]byte(p.run(0, "cache -json %s", flags)), &hosts))
	return hosts
}

func TestCacheListsInputWithoutHash(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.cacheInput("n2")

		table := p.run(0, "cache -on n[2,3]")
		if !regexp.MustCompile(`(?s)\nn2 +input +1.* 2000-01-01.*n3: the cache contains nothing`).MatchString(table) {
			t.Errorf("cache prints %q, want the input of n2, and nothing for n3", table)
		}
		if listed := p.run(0, "cache -all -json"); regexp.MustCompile(`[0-9a-f]{32}`).MatchString(listed) {
			t.Errorf("cache shows a hash: %s", listed)
		}
	})
}

func TestCacheClearsOnlySelectedHost(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.cacheInput("n2")
		p.cacheInput("n3")
		input := api.CacheSum{Count: 2, Bytes: 2*cachedInputBytes + 8<<10} // with its directory

		if got := p.caches("-clear -on n2"); len(got) != 1 || got[0].Removed != input {
			t.Errorf("cache -clear = %+v, want the input of n2 removed", got)
		}
		if got := p.caches("-on n2,n3"); got[0].Kept.Count != 0 || got[1].Kept != input {
			t.Errorf("caches = %+v, want the input only on n3", got)
		}
	})
}

func TestCacheClearsNothingIfHostIsUnknown(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.cacheInput("n2")

		if said := p.run(1, "cache -clear -on n2,n9"); !strings.Contains(said, `"n9"`) {
			t.Errorf("cache says %q, want the unknown name", said)
		}
		if got := p.caches("-on n2"); got[0].Kept.Count != 2 {
			t.Errorf("cache of n2 = %+v, want the input and its directory", got)
		}
	})
}

func TestCacheNamesHostThatWasNotCleared(t *testing.T) {
	inSavingPool(t, []string{"n4"}, func(t *testing.T, p *savingPool) {
		p.cacheInput("n2")
		p.Kill(3)
		time.Sleep(time.Minute)

		said := p.run(1, "cache -clear -all")
		for _, want := range []string{"n2: deleted 2", "n3: its agent isn't responding", "n4: deleted"} {
			if !strings.Contains(said, want) {
				t.Errorf("cache says %q, want %q", said, want)
			}
		}
		if strings.Contains(said, "pool") {
			t.Errorf("cache lists the member pool: %s", said)
		}
	})
}
