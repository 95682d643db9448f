package policy

import (
	"fmt"

	"github.com/scagent/scagent/tasks"
)

// The values of Policy.Exec and Policy.Forward.
const (
	Allow  = "allow"
	Refuse = "refuse"
)

// entry is the policy's setting for one way of accessing a running task: scagent exec or scagent
// forward.
type entry struct {
	key   string // the key in the policy file, which is also the command's name
	value string
	code  string // the Refusal code if access is denied
}

func (p *Policy) execEntry() entry { return entry{"exec", p.Exec, ExecNotAllowed} }

func (p *Policy) forwardEntry() entry { return entry{"forward", p.Forward, ForwardNotAllowed} }

// CheckExec returns a *Refusal if the policy forbids running extra commands inside tasks with
// scagent exec.
func (p *Policy) CheckExec() error { return p.checkEntry(p.execEntry()) }

// CheckForward returns a *Refusal if the policy forbids forwarding connections to the worker's
// loopback interface with scagent forward.
func (p *Policy) CheckForward() error { return p.checkEntry(p.forwardEntry()) }

func (p *Policy) checkEntry(e entry) error {
	var cause string
	remedy := fmt.Sprintf(`set %q: "allow"`, e.key)

	switch {
	case !p.Allows(tasks.Command):
		cause = "allows no commands"
		remedy = `add "command" to the kinds`
	case e.value == Allow:
		return nil
	case e.value == Refuse:
		cause = "forbids it"
	case p.Images == RequireImages:
		cause = "requires images"
	case p.SlotRequired:
		cause = "requires a slot for all work"
	default:
		return nil
	}

	return &Refusal{e.code, fmt.Sprintf("this worker refuses %s, because its policy %s; hint: ask its owner to %s", e.key, cause, remedy)}
}

func (p *Policy) validateEntries() error {
	for _, e := range []entry{p.execEntry(), p.forwardEntry()} {
		switch e.value {
		case "", Allow, Refuse:
		default:
			return fmt.Errorf("%s is %.40q, expected allow or refuse", e.key, e.value)
		}
	}
	return nil
}
