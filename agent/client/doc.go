// Package client sends requests to an agent over its local HTTP API. All commands use it.
//
// Find returns the client of the agent at an address, or of the one that package home finds on this
// host. New, NewDial and ForHandler return the client of an address, of a function that opens
// connections, and of a handler in this process.
//
//	c, err := client.Find("")
//	…
//	st, err := c.SubmitFollow(ctx, api.SubmitRequest{Task: api.TaskSpec{Kind: tasks.Command, Argv: []string{"hostname"}}})
//	…
//	defer st.Close()
//	for {
//		e, err := st.Next() // io.EOF after the last result
//		…
//	}
//
// # Errors
//
// If the agent rejects a request, the error is an *api.Error, whose Code is a stable word. If no
// agent listens at the address, it is a *NoAnswerError, and if this user may not connect, a
// *home.NoAccessError. If a connection breaks, the error names the agent's address. It is then
// unknown whether the agent has carried out the request.
//
// The example of agent.Agent.APIHandler submits a task, and follows it.
package client
