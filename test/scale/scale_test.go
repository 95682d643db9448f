//go:build integration && unix

package scale

import (
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/test/harness/suite"
)

var (
	hostsFlag = flag.String("scale.hosts", "10", "sizes of the simulated pools, separated by commas; each at least 10")
	lastFlag  = flag.String("scale.last", "", "name of the last phase to run; default: all phases run")
	heapFlag  = flag.String("scale.heap", "", "directory that receives a heap profile after each phase")
)

// maxGrowth bounds a bystander's traffic in a pool of 1,000, as a multiple of that in a pool of 100.
const maxGrowth = 5

func TestBusyPoolSurvivesRestartsAndLosses(t *testing.T) {
	suite.Long(t)

	isLast := func(ph phase) bool { return ph.name == *lastFlag }
	if *lastFlag != "" && !slices.ContainsFunc(phases, isLast) {
		t.Fatalf("-scale.last is %q; want the name of a phase in phases_test.go", *lastFlag)
	}

	bySize := make(map[int]map[string]counts)
	for _, n := range sizes(t) {
		t.Run(fmt.Sprintf("hosts=%d", n), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { bySize[n] = newPool(t, n).live() })
		})
	}

	hundred, thousand := bySize[100][phaseBusy], bySize[1000][phaseBusy]
	if hundred.took == 0 || thousand.took == 0 {
		return
	}

	growth := thousand.bystanderRate() / hundred.bystanderRate()
	t.Logf("a bystander has %.1f times the traffic with 1,000 busy hosts that it has with 100", growth)
	if growth > maxGrowth {
		t.Errorf("the traffic of a bystander grew %.1f times, want at most %d", growth, maxGrowth)
	}
}

// sizes returns the values of -scale.hosts.
func sizes(t *testing.T) (all []int) {
	for text := range strings.SplitSeq(*hostsFlag, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 10 {
			t.Fatalf("-scale.hosts has %q; want numbers of at least 10", text)
		}
		all = append(all, n)
	}
	return all
}
