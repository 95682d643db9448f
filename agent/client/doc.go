// Package client controls an agent in another process through its local HTTP API, as the scagent
// commands do. Use it if your program should submit jobs through a running `scagent agent` instead
// of embedding its own (see package agent).
//
// [Find] returns a [Client] for the agent on this host:
//
//	c, err := client.Find("")
//	…
//	defer c.Close()
//
//	task := api.TaskSpec{Kind: tasks.Command, Argv: []string{"hostname"}}
//	st, err := c.SubmitFollow(ctx, api.SubmitRequest{Task: task})
//	…
//	defer st.Close()
//	for {
//		e, err := st.Next() // io.EOF after the last result
//		…
//	}
//
// Most programs need only a few of the methods:
//
//   - [Client.Submit] and [Client.SubmitFollow] submit a job, and [Client.OpenBatch] one with many
//     tasks.
//   - [Client.Run], [Client.FollowRun] and [Client.AwaitRun] report on a job, which the API calls a
//     run.
//   - [Client.Cancel] and [Client.Retry] stop a job or rerun its failed tasks.
//   - [Client.PutBlob] uploads a file, and [Client.GetFile] downloads one.
//   - [Client.Members], [Client.Info] and [Client.Events] describe the pool and the agent.
//
// [New] returns a client for a given address, [NewDial] for a function that opens connections, and
// [ForHandler] for an agent in this process. The example of agent.Agent.APIHandler is a complete
// program.
//
// Requests and responses are types of package agent/api.
//
// # Errors
//
// If the agent rejects a request, the error is a *api.Error, whose Code is a stable word. If no
// agent listens at the address, it is a [*NoAnswerError], and if this user may not connect, a
// *home.NoAccessError. If the connection breaks during a request, the error wraps [ErrHungUp], and
// it is unknown whether the agent has carried out the request.
package client
