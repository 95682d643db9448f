// Package state reads and writes what an agent remembers in its state directory between starts: the
// Identity of the node, and the Settings that were changed at run time. It also finds the queued tasks
// there that the agent does not run (IdleQueues).
//
// Package home claims the directory and writes its files. Package journal stores the tasks.
//
// # Settings
//
// settings.json has these fields:
//
//	version          1
//	available, data  what scagent available and scagent data have set
//	vacated, until   true after available -now; the time at which -for ends
//	given            the configured data at the last start; keys that have changed there since override data
//	invitations      for each, the hash of its key and the public id of the secret under which it was made
//	open_pool        the members of the open pool in which the node was before it got a secret, and the user of its
//	                 tasks
//
// An invitation that names no secret, such as one of an open pool, counts as made under the oldest secret in the secret
// file. If that file has a single secret and is newer than settings.json, the invitation expires at the start of the
// agent.
package state
