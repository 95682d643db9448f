//go:build integration && unix

package scale

import (
	"fmt"
	"sync"

	"github.com/scagent/scagent/membership"
)

// views compares each host's list of members with the agents that run. It follows events, because a request for the
// list could cause traffic, and copies of a thousand lists take long.
type views struct {
	hosts []*host        // constant
	index map[string]int // constant; of hosts, by name

	mu          sync.Mutex // guards the fields below
	boots       []string   // of each host's agent; empty if none runs
	listed      [][]string // for each host, the boots that it lists as present
	falseDeaths int        // reports that a running agent has failed
}

func newViews(hosts []*host) *views {
	v := &views{
		hosts:  hosts,
		index:  make(map[string]int),
		boots:  make([]string, len(hosts)),
		listed: make([][]string, len(hosts)),
	}
	for i, h := range hosts {
		v.index[h.name] = i
	}
	return v
}

// open returns the receiver of events for a new agent on h.
func (v *views) open(h *host) func(membership.Event) {
	own := v.index[h.name]
	list := make([]string, len(v.hosts))

	v.mu.Lock()
	defer v.mu.Unlock()
	v.listed[own] = list

	return func(e membership.Event) {
		v.mu.Lock()
		defer v.mu.Unlock()

		i := v.index[e.Member.Name]
		if e.Member.Status.Present() {
			list[i] = e.Member.Boot
			return
		}

		// A failure causes one event for each role.
		isNews := list[i] != ""
		bothRun := v.boots[own] != "" && v.boots[i] == e.Member.Boot
		if isNews && bothRun {
			v.falseDeaths++
		}
		list[i] = ""
	}
}

// setBoot records which agent runs on h. An empty boot stands for none.
func (v *views) setBoot(h *host, boot string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.boots[v.index[h.name]] = boot
}

// runs reports whether an agent runs on h.
func (v *views) runs(h *host) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.boots[v.index[h.name]] != ""
}

// disagreement describes one wrong entry in the list of a running host. It is empty if all lists are right.
func (v *views) disagreement() string {
	v.mu.Lock()
	defer v.mu.Unlock()

	for own, list := range v.listed {
		if v.boots[own] == "" {
			continue
		}

		for i, want := range v.boots {
			if list[i] != want {
				return fmt.Sprintf("%s lists %s with the boot %q, want %q", v.hosts[own].name, v.hosts[i].name, list[i], want)
			}
		}
	}
	return ""
}

// takeFalseDeaths returns the number of false reports since the last call.
func (v *views) takeFalseDeaths() int {
	v.mu.Lock()
	defer v.mu.Unlock()

	n := v.falseDeaths
	v.falseDeaths = 0
	return n
}
