//go:build integration

package agent_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

var programSeeds = flag.Int("program.seeds", suite.Amount(1, 4), "seeds of the tests that replace copies of programs")

func forProgramSeeds(t *testing.T, test func(h *programHost, random *rand.Rand)) {
	t.Parallel()
	for seed := range uint64(*programSeeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			onProgramHost(t, func(_ *testing.T, h *programHost) { test(h, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func TestEachJobRunsOnceWhileCopiesOfTwoProgramsAreReplaced(t *testing.T) {
	forProgramSeeds(t, func(h *programHost, random *rand.Rand) {
		w := newCopyWorld(h, random, deployment{service: "shop"}, deployment{service: "mail", program: "mail"})
		w.play(60)
		w.judge()

		if dirs := h.stateDirs(); len(dirs) > 2*maxCopies {
			h.t.Errorf("the programs have the directories %v", dirs)
		}
	})
}

func TestServicesOfOneProgramStayApartThroughUpgrade(t *testing.T) {
	forProgramSeeds(t, func(h *programHost, random *rand.Rand) {
		w := newCopyWorld(h, random, drawServices(random)...)
		w.drawsNames = true
		w.play(25)
		w.upgrade()
		w.play(25)
		w.judge()
	})
}

// drawServices returns two services of one program, which differ in their secrets or their functions, and a plain agent.
func drawServices(random *rand.Rand) []deployment {
	production := deployment{service: "production", name: "production", secret: "a"}
	staging := deployment{service: "staging", name: "staging"}

	switch random.IntN(4) {
	case 0:
		staging.secret = "b"
	case 1:
		staging.secret = "a"
		staging.function = "preview"
	case 2:
		production.secret = ""
		staging.function = "preview"
	}
	return []deployment{production, staging, {service: "agent", program: home.Command}}
}

const maxCopies = 3

// copyWorld starts, stops and kills the copies of some services, and gives them jobs.
type copyWorld struct {
	*programHost
	random     *rand.Rand
	services   []deployment
	drawsNames bool

	step, upgrades int
	copies         map[string][]*programCopy // by service
	accepted       map[acceptedJob]tasks.ID
	oldDirs        map[string]string // the directories of older releases, by the ids of their nodes
}

type acceptedJob struct{ service, argument string }

func newCopyWorld(h *programHost, random *rand.Rand, services ...deployment) *copyWorld {
	return &copyWorld{
		programHost: h,
		random:      random,
		services:    services,
		copies:      map[string][]*programCopy{},
		accepted:    map[acceptedJob]tasks.ID{},
		oldDirs:     map[string]string{},
	}
}

func (w *copyWorld) play(steps int) {
	for range steps {
		w.act(w.services[w.random.IntN(len(w.services))], w.random.IntN(10))
		w.step++
	}
}

func (w *copyWorld) act(d deployment, action int) {
	running := w.copies[d.service]
	mayGrow := len(running) < maxCopies && d.program != home.Command
	if len(running) == 0 || action < 2 && mayGrow {
		w.startCopy(d)
		return
	}

	i := w.random.IntN(len(running))
	c := running[i]
	fmt.Fprintln(w, "test: action", action, "in", d.service, c.Self().AddrPort)

	switch action {
	case 2:
		c.stop(w.t)
		w.copies[d.service] = slices.Delete(running, i, i+1)
	case 3:
		c.kill()
		w.copies[d.service] = slices.Delete(running, i, i+1)
	case 4:
		time.Sleep(time.Duration(w.random.Int64N(int64(20 * time.Second))))
	default:
		w.enqueue(d.service, c, action > 5)
	}
}

func (w *copyWorld) startCopy(d deployment) {
	if w.drawsNames && d.name != "" {
		d.name += []string{"-blue", "-green"}[w.random.IntN(2)]
	}

	fmt.Fprintln(w, "test: start", d.service, d.name)
	w.copies[d.service] = append(w.copies[d.service], w.deploy(d))
}

// enqueue gives all services the same keys. The argument names the service, so a run in another one shows.
func (w *copyWorld) enqueue(service string, c *programCopy, hasKey bool) {
	job := acceptedJob{service, fmt.Sprint(service, " job ", w.step)}
	key := ""
	if hasKey {
		key = fmt.Sprint("key ", w.upgrades, w.random.IntN(6))
		job.argument = service + " " + key
	}

	got := c.enqueue(w.t, job.argument, key, time.Duration(w.random.IntN(3))*15*time.Second)
	if first, isKnown := w.accepted[job]; isKnown != got.Duplicate || isKnown && first != got.ID {
		w.t.Errorf("%s is the job %s, a duplicate: %v; before it was %s", job.argument, got.ID, got.Duplicate, first)
	}
	w.accepted[job] = got.ID
}

// upgrade kills all agents, and leaves their directories as release 7 or 8 would.
func (w *copyWorld) upgrade() {
	for _, d := range w.services {
		for _, c := range w.copies[d.service] {
			c.kill()
		}
	}
	clear(w.copies)
	w.upgrades++

	release := 7 + w.random.IntN(2)
	fmt.Fprintln(w, "test: upgrade from release", release)
	for _, dir := range w.stateDirs() {
		contact, _ := home.ProgramDir{Path: dir}.Contact()
		w.oldDirs[contact.Node] = dir
		w.makeOld(dir, release)
	}
}

// judge requires that each job has run once, in its own service. One in an old directory may instead wait with a warning.
func (w *copyWorld) judge() {
	for _, d := range w.services {
		if len(w.copies[d.service]) == 0 {
			w.startCopy(d)
		}
	}
	time.Sleep(2 * time.Minute)

	for job, id := range w.accepted {
		for _, d := range w.services {
			runs := w.runsOf(d.service, job.argument)

			switch {
			case d.service != job.service && len(runs) > 0:
				w.t.Errorf("%s has run in the service %s", job.argument, d.service)
			case d.service != job.service, len(runs) == 0 && w.hasWarnedOf(job.service, id):
			case len(runs) != 1:
				w.t.Errorf("%s has run as the tasks %v, want one", job.argument, runs)
			}
		}
	}
}

// hasWarnedOf reports whether a service has named the old directory of a job.
func (w *copyWorld) hasWarnedOf(service string, job tasks.ID) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	for node, dir := range w.oldDirs {
		if strings.HasPrefix(node, job.Owner()) {
			return regexp.MustCompile(service + `-\d+ .* wait in ` + regexp.QuoteMeta(dir) + ", which").MatchString(w.log.String())
		}
	}
	return false
}
