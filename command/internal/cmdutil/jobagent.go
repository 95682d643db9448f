package cmdutil

import (
	"context"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/tasks"
)

// probeTimeout is how long knowsJob waits for an agent's answer.
const probeTimeout = 5 * time.Second

// connectForJob connects to the agent that has the job in operands[0]. Commands normally prefer
// "scagent agent" to a program that embeds an agent, but the job may belong to such a program,
// which may even be in another pool.
func (e *Env) connectForJob(o *Common, operands []string) (*client.Client, error) {
	usual, err := e.Connect(o)
	if err != nil {
		return nil, err
	}

	isAgentGiven := e.HasChosenAgent(o) || e.FindAgent != nil
	if isAgentGiven || len(operands) == 0 {
		return usual, nil
	}

	addr := e.programWithJob(usual, operands)
	if addr == "" {
		return usual, nil
	}

	usual.Close()
	return e.Connect(&Common{Addr: addr})
}

// programWithJob returns the address of the program whose embedded agent has the job in
// operands[0]. It returns "" if the usual agent should be used.
func (e *Env) programWithJob(usual *client.Client, operands []string) string {
	word := operands[0]

	var addrs []string
	for _, p := range home.OSEnv().Programs() {
		addr := p.Addr()
		if addr == usual.Addr() {
			return "" // no other agent runs
		}
		if ownsAll(p.ID, operands) {
			return addr
		}
		addrs = append(addrs, addr)
	}

	if len(addrs) == 0 || knowsJob(usual, word) {
		return ""
	}

	for _, addr := range addrs {
		c, err := e.Find(addr)
		if err != nil {
			continue
		}

		isKnown := knowsJob(c, word)
		c.Close()
		if isKnown {
			return addr
		}
	}
	return ""
}

// ownsAll reports whether every operand is the full ID of a job that belongs to node. Job names and
// "last" don't qualify, because they refer to jobs of the usual agent.
func ownsAll(node string, operands []string) bool {
	for _, word := range operands {
		if id, err := tasks.ParseID(word); err != nil || !strings.HasPrefix(node, id.Owner()) {
			return false
		}
	}
	return true
}

// knowsJob reports whether the agent has a job whose ID is word or ends with word.
func knowsJob(c *client.Client, word string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()

	id, err := tasks.ParseID(word)
	if err == nil {
		_, err = c.Run(ctx, id)
	} else {
		_, err = c.FindID(ctx, word)
	}
	return err == nil
}
