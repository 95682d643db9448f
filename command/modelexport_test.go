package command

import "github.com/scagent/scagent/agent/client"

// UseAgent makes commands get their client from find.
func (e *Env) UseAgent(find func(addr string) (*client.Client, error)) { e.findAgent = find }
