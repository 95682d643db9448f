package agent

import (
	"net/netip"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership/wake"
)

// portHeir keeps a program reachable at the default port across a deployment. A new copy that
// starts while the old one is still running must listen on another port. It becomes the heir: once
// the default port is free, it accepts connections there too, and gives the port up when the next
// copy starts.
//
// It never takes the port from an unrelated agent, which may only be restarting. After the start,
// siblings.looking guards its fields.
type portHeir struct {
	wants  bool   // Config.Bind doesn't fix the port, so this agent may inherit it
	isHeir bool   // a running copy had the default port, or was an heir itself
	stop   func() // closes the inherited port; nil while it is not open
}

// askForDefaultPort asks agents that have inherited the default port (see portHeir) to close it,
// until done is called. They give it up for a copy of their program, for `scagent agent`, and for
// an agent that can't use another port (isStrict).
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

// noteCopy makes this agent an heir if the running copy in d has the default port, or is an heir
// itself.
func (h *portHeir) noteCopy(d home.ProgramDir) {
	if !h.wants || h.isHeir {
		return
	}

	contact, _ := d.Contact()
	at, _ := netip.ParseAddrPort(contact.Addr) // fails if the copy hasn't started yet
	h.isHeir = contact.IsHeir || at.Port() == port.DefaultNumber
}

// tendInheritedPort opens the default port if this agent is an heir and the port is free, or closes
// it if another agent asks for it. It publishes the result for the other copies.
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

	a.writeContact() // if this fails, the next call tries again
}

// inheritPortWithoutJobs runs tendInheritedPort periodically for a copy without the master role. In
// other copies, siblings.look does that.
func (a *Agent) inheritPortWithoutJobs() {
	if !a.home.BelongsToProgram() {
		return
	}

	a.writeContact() // if this fails, the next copy doesn't inherit the port
	a.wg.Go(func() {
		for a.heir.isHeir && wake.Wait(a.ctx, time.After(siblingInterval)) {
			a.tendInheritedPort()
		}
	})
}

// writeContact records in the state directory how the other copies of the program can reach this
// agent.
func (a *Agent) writeContact() error {
	return a.home.WriteContact(home.Contact{Node: a.id.ID, Addr: a.ownSeed(), IsHeir: a.heir.isHeir, HasInherited: a.heir.stop != nil})
}
