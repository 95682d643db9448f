//go:build integration

package jobtable

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/images"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// user uses one interface of one agent. A method without an error ends the cell if it fails.
type user interface {
	submit(r request) tasks.ID
	get(id tasks.ID) []api.TaskStatus
	list() []tasks.ID // of runs
	wait(id tasks.ID) (succeeded bool)
	output(id tasks.ID) string
	cancel(id tasks.ID)
	retry(id tasks.ID, r request) error // with the image, the directory and the variables of r
	hold(id tasks.ID, held bool)
	changeLimit(id tasks.ID, limit tasks.Limit)
	changeOwnLimits(limit tasks.Limit)
	fetch(id tasks.ID, dir string)
}

// request is a job in terms that each user can translate.
type request struct {
	command string
	python  string   // in place of command: a function in the file f.py of dir
	inputs  []string // make it a batch
	dir     string   // becomes the work directory
	setup   string
	out     string
	image   string
	option  option
}

var interfaces = map[string]func(*testing.T, *agent.Agent) user{
	"command": func(_ *testing.T, a *agent.Agent) user { return commandUser{a.APIHandler()} },
	"HTTP":    func(_ *testing.T, a *agent.Agent) user { return httpUser{a.APIHandler()} },
	"Go":      func(t *testing.T, a *agent.Agent) user { return goUser{t.Context(), a.Jobs()} },
}

// place is where the jobs are kept, as n1 sees it.
type place string

const (
	thisAgent    place = "this agent"
	anotherAgent place = "another agent"
	keepers      place = "keepers"
)

// column is a pool of the agents n1 and n2, in which the rows run one after the other.
type column struct {
	user           // at n1
	submitter user // at n2 for anotherAgent, otherwise at n1

	t        *testing.T
	place    place
	pool     *agenttest.Cluster
	receiver *agent.Agent // of the submitter
	programs programs
}

func TestJobsBehaveAlike(t *testing.T) {
	useRegistry(t)
	t.Setenv("TOKEN", token)

	// A fast run has each interface and each place once.
	quickPlaces := map[string]place{"command": thisAgent, "HTTP": anotherAgent, "Go": keepers}

	for _, where := range []place{thisAgent, anotherAgent, keepers} {
		for name, newUser := range interfaces {
			t.Run(name+"/"+string(where), func(t *testing.T) {
				suite.ThoroughUnless(t, where == quickPlaces[name])
				synctest.Test(t, func(t *testing.T) {
					c := newColumn(t, where)
					c.user = newUser(t, c.pool.Agent(1))
					c.submitter = newUser(t, c.receiver)

					for _, row := range operations {
						c.runCell(row.name, row.check)
					}
					for _, row := range options {
						c.runCell(row.flags, row.check)
					}
				})
			})
		}
	}
}

func newColumn(t *testing.T, where place) *column {
	c := &column{t: t, place: where}
	secretFile := filepath.Join(t.TempDir(), "secret")
	must(secret.Chain{{Secret: secret.New()}}.Save(secretFile))

	c.pool = agenttest.New(t, 2, agenttest.KeepState(t), func(_ int, cfg *agent.Config) {
		cfg.Network = host{cfg.Network.(*memnet.Host), &c.programs}
		cfg.SecretFile = secretFile
		cfg.Resources = tasks.Resources{"licence": 1}
		cfg.ResolveImage = images.Resolve
		cfg.Logger = log.New(io.Discard, "", 0)
	})
	c.pool.WaitMembers(t)

	c.receiver = c.pool.Agent(1)
	switch where {
	case anotherAgent:
		c.receiver = c.pool.Agent(2)
	case keepers:
		must(c.receiver.Keep(t.Context(), api.KeepRequest{Hosts: []string{"n2"}}))
		time.Sleep(10 * time.Second)
	}
	return c
}

// failure is the panic that ends a cell. A bubble has no subtests, and a pool for each cell would be slow.
type failure string

func (c *column) runCell(row string, check func(*column)) {
	// The timers of the agents would let a cell wait forever.
	limit := time.AfterFunc(10*time.Minute, func() { panic(c.t.Name() + ": " + row + ": it does not end") })
	defer limit.Stop()

	defer func() {
		switch r := recover().(type) {
		case nil:
		case failure:
			c.t.Errorf("%s: %s", row, r)
		default:
			panic(r)
		}
	}()

	c.programs.take()
	check(c)
}

func must(err error) {
	if err != nil {
		panic(failure(err.Error()))
	}
}

func value[T any](v T, err error) T {
	must(err)
	return v
}

func want[T comparable](what string, got, wanted T) {
	if got != wanted {
		must(fmt.Errorf("%s = %.300q, want %.300q", what, fmt.Sprint(got), fmt.Sprint(wanted)))
	}
}

func decode[T any](text string) (v T) {
	must(json.Unmarshal([]byte(text), &v))
	return v
}
