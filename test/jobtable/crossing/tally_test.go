//go:build integration && unix

package crossing

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
)

// manySeeds is the size of a run in which each feature must take part.
const manySeeds = 500

// tally counts what the seeds have tested and found.
type tally struct {
	mu       sync.Mutex
	played   int
	missed   int              // scenarios whose job had ended before their disturbance
	features map[string]int   // of scenarios that were disturbed, and then compared
	outcomes map[string][]int // seeds
}

func newTally() *tally { return &tally{features: map[string]int{}, outcomes: map[string][]int{}} }

func (c *tally) add(seed int, s scenario, v verdict) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.played++
	switch {
	case v.Refusal != "":
		c.noteLocked(seed, "refused: ", v.Refusal)
	case v.Struck:
		c.noteLocked(seed, "disturbed ", "while the job was under way")
	default:
		c.noteLocked(seed, "disturbed ", "too late")
		c.missed++
	}
	c.noteLocked(seed, "excused: ", v.Excuses...)
	c.noteLocked(seed, "known: ", v.Known...)

	if v.Struck && v.Compared {
		for _, feature := range s.features() {
			c.features[feature]++
		}
	}
}

func (c *tally) noteLocked(seed int, kind string, texts ...string) {
	for _, text := range texts {
		if seeds := c.outcomes[kind+text]; !slices.Contains(seeds, seed) {
			c.outcomes[kind+text] = append(seeds, seed)
		}
	}
}

// report logs the counts after the last seed, and fails a large run that has left something out.
func (c *tally) report(t *testing.T) {
	for _, outcome := range slices.Sorted(maps.Keys(c.outcomes)) {
		seeds := c.outcomes[outcome]
		first := slices.Min(seeds)
		s := scenarioOfSeed(first)
		t.Logf("%4d %s\nseed %d, %s: %s", len(seeds), outcome, first, s.Disturbance, forShell(outline(s).commandLine("ID")))
	}

	var counts []string
	for _, feature := range slices.Sorted(maps.Keys(c.features)) {
		counts = append(counts, fmt.Sprintf("%s: %d", feature, c.features[feature]))
	}
	t.Log("disturbed and compared:", strings.Join(counts, "; "))

	if c.played < manySeeds {
		return
	}
	for _, feature := range allFeatures() {
		if c.features[feature] == 0 {
			t.Errorf("%q never took part in a job that was disturbed and compared", feature)
		}
	}
	if c.missed > c.played/10 {
		t.Errorf("%d of %d disturbances came too late, want at most a tenth", c.missed, c.played)
	}
}

func allFeatures() []string {
	all := slices.Concat(texts(verbs), texts(watchers), texts(courses), texts(disturbances), []string{correctedRetry})
	for _, count := range keeperCounts {
		all = append(all, fmt.Sprint(count, " keepers"))
	}
	for _, o := range options {
		all = append(all, o.flags)
	}

	for what, thresholds := range map[string][]int{"output": outputThresholds, "input": fileThresholds, "result": fileThresholds} {
		for _, size := range thresholds {
			all = append(all, sideOfThreshold(what, size, thresholds), sideOfThreshold(what, size+1, thresholds))
		}
	}
	return all
}

func texts[T ~string](values []T) (all []string) {
	for _, v := range values {
		all = append(all, string(v))
	}
	return all
}
