package doctor

import (
	"errors"

	"github.com/scagent/scagent/agent/api"
)

// errSilent is the error of a program that accepts a connection and sends nothing.
var errSilent = errors.New("it doesn't answer")

// silentMember returns the finding for a known member that doesn't answer, in the cases where the
// general advice for an unknown address would be wrong.
func silentMember(p *Peer) api.Finding {
	known := p.Member || p.Failed
	switch {
	case known && p.Answer.What == NotAgent && errors.Is(p.Answer.Err, errSilent):
		return finding(api.CauseStranger, "check whether that agent is suspended or its host is overloaded",
			"%s accepts connections, but doesn't answer", p)
	case p.Pool && p.Answer.What == Refused:
		return finding(api.CauseNotRunning, "the keepers' leader restarts it, possibly on another host; check with: scagent keep",
			`the keepers' member "pool" is no longer listening at %s`, p.At)
	}
	return api.Finding{}
}
