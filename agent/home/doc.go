// Package home decides where each agent of a host keeps its files, and finds running agents. It is no part of the
// stable API.
//
// Several agents can run on a host, also for one user and in several network namespaces. Each has a
// number: the lowest from 1 that no other agent of its user has. The number N names
//
//	N        the state directory: the node's key, blobs, work directories
//	N.sock   the socket of the local API
//	N.json   the Announcement of the agent that listens there
//	N.lock   a file that the agent locks while it runs
//
// The state directory also contains owner.json, which names the agent that it belongs to (Owner),
// and api-token if that agent serves its API over TCP. Unless the user names a state directory, an
// agent gets back the one that it had before. Hosts that share a home directory have equal agents, and
// Options.Distance distinguishes their directories. The socket can then have another number, if a
// different agent has taken this one. An agent never uses a directory with queued tasks of another
// cluster.
//
// Root's state directories are below /var/lib/scagent, and the other three files are in
// /run/scagent. For other users they are in $XDG_STATE_HOME/scagent (~/.local/state/scagent) and
// $XDG_RUNTIME_DIR/scagent. If XDG_RUNTIME_DIR is not set or belongs to another user,
// /tmp/scagent-UID takes its place, which must belong to the user alone. On Windows both are below
// %LOCALAPPDATA%\scagent.
//
// The kernel releases the locks of a process that dies, so its number is free again. A child that
// the process had just started can hold them for a few milliseconds more, and the next agent waits
// for that. It then removes the files of the dead agent. The state directory has a lock of its own,
// because the user can name it for any agent.
//
// # Agents
//
// Claim reserves a number and a state directory. Home.Listen creates the socket, and Home.Announce
// tells clients that the agent is up. Home.Mend restores these files if they were removed, and
// Home.Release gives everything back. Temporary returns a home without number and socket, for
// masters that live as long as one command.
//
// # Clients
//
// Find returns the agent with the lowest number of the same user and network namespace, also where
// XDG_RUNTIME_DIR is not set, as in cron. If there is none, it returns root's agent, provided that
// the client may open its socket. If agents exist but the client can use none of them, the error
// says why. A client starts a master of its own only if there is no agent at all (ErrNoAgent).
// FindHTTP returns the agent that serves its API at a URL.
//
// A socket can pass to another agent between Find and a connection. Dialer therefore checks the
// network namespace of the agent after each connect, before the client sends anything.
//
// # Trust
//
// Clients send their tasks to the owner of the socket. Therefore agents and clients use a directory
// only if it belongs to the user and nobody else can write to it.
//
// The socket has mode 0600, or 0660 and the group of Options.Group. Both are set before the socket
// is moved to its path. Listener also asks the kernel for the user of each connection (SO_PEERCRED
// and SO_PEERGROUPS on Linux, LOCAL_PEERCRED with at most 16 groups on macOS and FreeBSD). It
// closes connections of all users but the agent's own, root, and members of the group. Other
// systems rely on the mode alone.
//
// /run/scagent has mode 0755, so that other users can see which agents exist, and members of a
// group can reach their sockets. A user's own directory has mode 0700. Members of a group could not
// pass through $XDG_RUNTIME_DIR, so an agent with a group uses /tmp/scagent-UID with mode 0711
// instead: others can pass through it, but not list it. They must name that socket with -addr,
// because clients only look for agents of their own user and of root.
package home
