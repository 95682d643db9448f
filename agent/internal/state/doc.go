// Package state reads and writes what an agent remembers in its state directory between starts: the
// node's Identity, and the Settings that were changed at run time. It also finds queued tasks in
// that directory that the agent isn't running (IdleQueues).
//
// Package home claims the directory and writes its files. Package journal stores the tasks.
//
// # Settings
//
// settings.json has these fields:
//
//	version          1
//	available, data  the values set by scagent available and scagent data
//	vacated, until   true after available -now; the time at which -for ends
//	remote           set while another member has made the worker unavailable, with its own vacated and until
//	given            the configured data at the last start; keys changed there since override data
//	invitations      for each, the hash of its key and the public id of the secret it was created under
//	open_pool        the members of the open pool that the node was in before it got a secret, and the
//	                 user that its tasks ran as
//
// An invitation that records no secret, such as one created in an open pool, is treated as created
// under the oldest secret in the secret file. If that file has a single secret and is newer than
// settings.json, the invitation expires when the agent starts.
package state
