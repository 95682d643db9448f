// Package home decides where each agent on a host keeps its files, and finds running agents.
//
// Several agents can run on one host, even for the same user or in different network namespaces.
// A new agent usually takes the lowest number, starting at 1, that no other agent of its user has.
// An agent with the number N uses these paths:
//
//	N        the state directory: the node's key, blobs, work directories
//	N.sock   the socket of the local API
//	N.json   the Announcement of the agent that listens there
//	N.lock   a file that the agent locks while it runs
//
// Root's state directories are below /var/lib/scagent, and the other three files are in
// /run/scagent. For other users, they are in $XDG_STATE_HOME/scagent (~/.local/state/scagent) and
// $XDG_RUNTIME_DIR/scagent. If XDG_RUNTIME_DIR isn't set or belongs to another user,
// /tmp/scagent-UID is used instead, and must belong to the user alone. On Windows, both are below
// %LOCALAPPDATA%\scagent.
//
// When a process dies, the kernel releases its locks, so its number is free again. A child that it
// had just started can hold them for a few more milliseconds. The next agent waits for that, and
// then removes the dead agent's files. The state directory has its own lock, because the user can
// assign it to any agent.
//
// # The state directory
//
// [Home.Path] lists the files in a state directory and their formats. One of them, owner.json,
// records which agent the directory belongs to (Owner). Unless the user chooses a state directory,
// an agent therefore gets back the one that it had before. If a different agent has taken that
// number in the meantime, the socket gets another number. An agent never uses a directory that
// contains queued tasks of another cluster.
//
// Hosts that share a home directory have agents with identical owners, so Options.Distance tells
// their directories apart.
//
// A program that embeds an agent uses only directories that belong to that program or to no program
// (program.go). It also leaves alone the directories of its other services (package service). A new
// `scagent agent` swaps numbers with a program that has ended, so that it can have number 1
// (number.go).
//
// # Agents
//
// Claim reserves a number and a state directory. Home.Listen creates the socket, and Home.Announce
// tells clients that the agent is up. Home.Mend restores these files if they are removed, and
// Home.Release gives everything back. Temporary returns a home without a number or a socket, for
// short-lived agents, such as a master that runs only as long as one command.
//
// # Clients
//
// Find returns the lowest-numbered agent of the same user and network namespace, even if
// XDG_RUNTIME_DIR isn't set, as in cron. If there is none, it returns root's agent, provided that
// the client may open its socket. Agents embedded in programs come last. If agents exist but the
// client can't use any of them, the error says why. A client falls back to its own master only if
// there is no agent at all (ErrNoAgent). FindHTTP returns the agent that serves its API at a given
// URL.
//
// Another agent can take over a socket between Find and the connection. Dialer therefore checks the
// agent's network namespace after every connect, before the client sends anything.
//
// # Trust
//
// Clients send their tasks to whoever owns the socket. Agents and clients therefore use a directory
// only if it belongs to the user and nobody else can write to it.
//
// The socket has mode 0600, or mode 0660 and the group from Options.Group. Both are set before the
// socket is moved into place. Listener also asks the kernel for the user of each connection
// (SO_PEERCRED and SO_PEERGROUPS on Linux, LOCAL_PEERCRED with at most 16 groups on macOS and
// FreeBSD). It accepts only the agent's own user, root, and members of the group. Other systems
// rely on the mode alone.
//
// /run/scagent has mode 0755, so that other users can see which agents exist, and members of a
// group can reach their sockets. A user's own directory has mode 0700. Members of a group couldn't
// traverse $XDG_RUNTIME_DIR, so an agent with a group uses /tmp/scagent-UID instead, with mode
// 0711: others can traverse it, but not list it. They must select that socket with -addr, because
// clients look only for their own user's agents and root's.
package home
