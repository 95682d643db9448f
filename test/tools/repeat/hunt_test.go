package main

import (
	"context"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// model describes a simulated package.
type model struct {
	tests   int
	compile time.Duration
	process time.Duration
}

// simulation is a tester that only takes time.
type simulation struct {
	models   map[testPackage]model
	compiled map[testPackage]int
	ran      map[string]int // processes, by test
}

func (s *simulation) compile(_ context.Context, pkg testPackage) ([]string, outcome) {
	time.Sleep(s.models[pkg].compile)
	s.compiled[pkg]++

	var tests []string
	for i := range s.models[pkg].tests {
		tests = append(tests, fmt.Sprint(pkg.ImportPath, i))
	}
	return tests, outcome{}
}

func (s *simulation) test(_ context.Context, b batch, _ int64) outcome {
	time.Sleep(s.models[b.pkg].process)
	for _, test := range b.tests {
		s.ran[test]++
	}
	return outcome{}
}

// simulate runs a hunt in a bubble.
func simulate(ctx context.Context, t *testing.T, duration time.Duration, models map[string]model) (*simulation, *report) {
	s := &simulation{models: map[testPackage]model{}, compiled: map[testPackage]int{}, ran: map[string]int{}}
	var packages []testPackage
	for name, m := range models {
		pkg := testPackage{ImportPath: name}
		packages = append(packages, pkg)
		s.models[pkg] = m
	}

	h := hunt{tester: s, report: newReport(io.Discard, t.TempDir()), duration: duration}
	if err := h.run(ctx, packages); err != nil {
		t.Fatal(err)
	}
	return s, h.report
}

func TestCompilationHappensOnceAndDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := simulate(t.Context(), t, time.Minute, map[string]model{"a": {tests: 1, compile: time.Hour, process: time.Second}})

		if n := s.compiled[testPackage{ImportPath: "a"}]; n != 1 || s.ran["a0"] != 60 {
			t.Errorf("%d compilations and %d processes, want 1 and 60", n, s.ran["a0"])
		}
	})
}

func TestEveryPackageRunsHoweverShortTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := model{tests: 3 * batchTests, compile: time.Minute, process: time.Hour}
		_, r := simulate(t.Context(), t, time.Second, map[string]model{"a": slow, "b": slow, "c": slow})

		if len(r.runs) != 3 || r.processes != 3 {
			t.Errorf("the processes are %v, want one for each package", r.runs)
		}
	})
}

func TestSmallPackageRepeatsOftenAndLargeOneRunsAllTests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		large := model{tests: 5 * batchTests, process: time.Minute}
		small := model{tests: 1, process: 10 * time.Millisecond}
		s, _ := simulate(t.Context(), t, time.Hour, map[string]model{"large": large, "small": small})

		if n := s.ran["small0"]; n < 1000 {
			t.Errorf("the small package has run %d times, want at least 1000", n)
		}
		for i := range large.tests {
			if n := s.ran[fmt.Sprint("large", i)]; n < 11 {
				t.Fatalf("test %d of the large package has run %d times, want at least 11", i, n)
			}
		}
	})
}

func TestInterruptEndsTheHunt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		_, r := simulate(ctx, t, time.Hour, map[string]model{"a": {tests: 1, process: time.Minute}})

		if r.processes != 1 {
			t.Errorf("%d processes count, want only the one that has ended", r.processes)
		}
	})
}
