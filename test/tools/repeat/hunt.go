package main

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// batchTests limits the tests of one process, so that a large package does not keep the others waiting.
	batchTests = 100

	// batchTime is the least time that a batch gets in each round.
	batchTime = time.Second
)

// A testPackage is a package with tests.
type testPackage struct {
	ImportPath string
	Dir        string
}

// A batch is some tests of one package.
type batch struct {
	pkg   testPackage
	tests []string
}

// An outcome is the end of a compilation or of a test process.
type outcome struct {
	command string // repeats it
	output  []byte
	failed  bool
}

// A tester compiles and runs tests.
type tester interface {
	// compile returns the names of the tests of a package.
	compile(ctx context.Context, pkg testPackage) ([]string, outcome)

	// test runs a batch of a compiled package, in the order that seed gives.
	test(ctx context.Context, b batch, seed int64) outcome
}

// A compilation is what the compiler hands to the hunt.
type compilation struct {
	all     batch
	outcome outcome
}

// A hunt decides which tests run next.
type hunt struct {
	tester   tester
	report   *report
	duration time.Duration

	compiled []batch // all tests of each package that is ready
	round    []batch // the batches that this round has yet to run
}

// run repeats the tests until the time is spent and every package has run, or until ctx ends.
func (h *hunt) run(ctx context.Context, packages []testPackage) error {
	ctx, cancel := context.WithCancel(ctx)
	compilations := make(chan compilation, len(packages))
	go h.compileAll(ctx, packages, compilations)

	// The channel closes when the compiler has ended.
	defer func() {
		cancel()
		for range compilations {
		}
	}()

	for ctx.Err() == nil {
		if len(compilations) == 0 {
			if b, ok := h.nextBatch(); ok {
				if err := h.runBatch(ctx, b); err != nil {
					return err
				}
				continue
			}
		}

		c, ok := <-compilations
		if !ok {
			break
		}
		if err := h.admit(c); err != nil {
			return err
		}
	}
	return nil
}

// compileAll compiles the packages in random order, and then closes the channel.
func (h *hunt) compileAll(ctx context.Context, packages []testPackage, compilations chan<- compilation) {
	defer close(compilations)

	for _, pkg := range shuffled(packages) {
		tests, result := h.tester.compile(ctx, pkg)
		if ctx.Err() != nil {
			return
		}
		compilations <- compilation{all: batch{pkg: pkg, tests: tests}, outcome: result}
	}
}

// admit lets a compiled package join the current round.
func (h *hunt) admit(c compilation) error {
	if c.outcome.failed {
		return h.report.addFailure(c.all.pkg, []string{buildFailure}, c.outcome)
	}

	h.compiled = append(h.compiled, c.all)
	h.addToRound(c.all)
	return nil
}

func (h *hunt) addToRound(all batch) {
	for tests := range slices.Chunk(shuffled(all.tests), batchTests) {
		h.round = append(h.round, batch{pkg: all.pkg, tests: tests})
	}
}

// nextBatch draws a batch. After the time is spent, it draws only from packages that have not run.
func (h *hunt) nextBatch() (batch, bool) {
	if h.isTimeSpent() {
		h.round = slices.DeleteFunc(h.round, func(b batch) bool { return h.report.runs[b.pkg] > 0 })
	} else if len(h.round) == 0 {
		for _, all := range h.compiled {
			h.addToRound(all)
		}
	}

	if len(h.round) == 0 {
		return batch{}, false
	}

	i := rand.IntN(len(h.round))
	b := h.round[i]
	h.round = slices.Delete(h.round, i, i+1)
	return b, true
}

// runBatch starts processes for a batch until it has had its time.
func (h *hunt) runBatch(ctx context.Context, b batch) error {
	until := h.report.spent + batchTime

	for {
		began := time.Now()
		result := h.tester.test(ctx, b, rand.Int64())
		if ctx.Err() != nil {
			return nil
		}

		if err := h.report.addRun(b, time.Since(began), result); err != nil {
			return err
		}
		if h.report.spent >= until || h.isTimeSpent() {
			return nil
		}
	}
}

func (h *hunt) isTimeSpent() bool {
	return h.report.spent >= h.duration
}

func shuffled[T any](list []T) []T {
	list = slices.Clone(list)
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}
