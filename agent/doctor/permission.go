package doctor

import (
	"errors"
	"syscall"

	"github.com/scagent/scagent/agent/api"
)

// allowLocalNetwork is the remedy for a missing Local Network permission. macOS grants it to the app that has started a process.
const allowLocalNetwork = "allow the app that started the agent in System Settings > Privacy & Security > Local Network, " +
	"or start the agent in Apple's Terminal or as a launchd daemon"

// mayLackPermission reports whether err is the error that macOS 15 and later return when a program
// lacks the Local Network permission.
func (h *Here) mayLackPermission(err error) bool {
	return h.System == "darwin" && errors.Is(err, syscall.EHOSTUNREACH)
}

// unpermitted returns the finding for a node on the LAN that may be unreachable because macOS
// denies this agent the Local Network permission. A host that is off can cause the same error, so
// the remedy covers both cases.
func (h *Here) unpermitted(p *Peer) api.Finding {
	isOnLAN := p.At.Addr().IsPrivate() || p.At.Addr().IsLinkLocalUnicast() || p.Heard != 0
	if !isOnLAN || !h.mayLackPermission(p.Answer.Err) {
		return api.Finding{}
	}

	return finding(api.CauseNoHost, forGood(p, "if that host is up, "+allowLocalNetwork),
		"can't reach %s (no route to host): it's down, or this agent lacks the Local Network permission of macOS 15 and later", p)
}
