package agent

import (
	"net/netip"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership/wake"
)

// portHeir lets hosts join a service at the default port after a deployment. A copy that starts beside its predecessor gets another
// port. It also accepts connections at the default one once that is free, and yields it to the next copy that starts.
// It never takes the port of another agent, which may only be restarting. After the start, siblings.looking guards it.
type portHeir struct {
	wants  bool   // Config.Bind leaves the port to the agent
	isHeir bool   // a running copy had the default port, or was its heir
	stop   func() // closes the inherited port; nil while it is not open
}

// askForDefaultPort has its heirs close the port until done is called. They yield to their copies, to `scagent agent`, and to
// an agent that cannot use another port.
func (a *Agent) askForDefaultPort(isStrict bool) (done func()) {
	a.heir.wants = !isStrict

	dirs := a.home.ProgramDirs()
	if a.home.N != 0 && (isStrict || a.cfg.Program == "") {
		dirs = nil
		for _, path := range a.cfg.homeEnv().StateDirs() {
			dirs = append(dirs, home.ProgramDir{Path: path})
		}
	}

	var releases []func()
	for _, d := range dirs {
		if d.Path == a.home.StateDir || !d.InUse() {
			continue
		}

		a.heir.noteCopy(d)
		if contact, _ := d.Contact(); contact.IsHeir {
			releases = append(releases, d.AskForPort())
		}
	}

	return func() {
		for _, release := range releases {
			release()
		}
	}
}

// noteCopy learns whether a running copy has a right to the default port.
func (h *portHeir) noteCopy(d home.ProgramDir) {
	if !h.wants || h.isHeir {
		return
	}

	contact, _ := d.Contact()
	at, _ := netip.ParseAddrPort(contact.Addr) // an error: it has not started yet
	h.isHeir = contact.IsHeir || at.Port() == port.DefaultNumber
}

// tendInheritedPort opens or yields the default port, and tells the other copies.
func (a *Agent) tendInheritedPort() {
	h := &a.heir
	if !h.isHeir || a.port.Addr().Port() == port.DefaultNumber {
		return
	}

	switch isWanted := (home.ProgramDir{Path: a.home.StateDir}).IsPortWanted(); {
	case isWanted && h.stop != nil:
		h.stop()
		h.stop = nil
	case !isWanted && h.stop == nil:
		if stop, err := a.port.AlsoAccept(port.DefaultNumber); err == nil { // otherwise it is still taken
			h.stop = stop
			a.logger.Info("agent: also accepting joins on the port of a stopped copy of this program", "port", port.DefaultNumber)
		}
	}

	a.writeContact() // after an error, the next look tries again
}

// inheritPortWithoutJobs serves a copy without the role master, which has no siblings that look for it.
func (a *Agent) inheritPortWithoutJobs() {
	if !a.home.BelongsToProgram() {
		return
	}

	a.writeContact() // after an error, the next copy does not inherit the port
	a.wg.Go(func() {
		for a.heir.isHeir && wake.Wait(a.ctx, time.After(siblingInterval)) {
			a.tendInheritedPort()
		}
	})
}

// writeContact says how the other copies reach this agent.
func (a *Agent) writeContact() error {
	return a.home.WriteContact(home.Contact{Node: a.id.ID, Addr: a.ownSeed(), IsHeir: a.heir.isHeir, HasInherited: a.heir.stop != nil})
}
