package agent

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
)

// ownerName returns the owner of the jobs of a user on this host. The user of the agent stands for an unknown one, such
// as a client with the token.
func (a *Agent) ownerName(user string) string {
	if user == "" {
		return a.queue.owner
	}
	return tasks.OwnerName(user, a.name)
}

// setOwner gives options without an owner that of this process.
func (q *queue) setOwner(o *tasks.Options) { o.Owner = cmp.Or(o.Owner, q.owner) }
