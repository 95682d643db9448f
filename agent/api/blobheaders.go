package api

// These headers of /v1/blobs avoid copying data.
const (
	// BlockHeader allows the agent to keep an upload in memory. client.PutBlock sets it.
	BlockHeader = "Scagent-Block"

	// LinkHeader uploads a file without sending a body. The client creates a hard link to the file
	// in the agent's blob directory, and puts the link's name in this header. The name must begin
	// with LinkPrefix.
	LinkHeader = "Scagent-Linked-File"
	LinkPrefix = "incoming-link"

	// FileHeader is set in the response to HEAD, and contains the path of the blob's file.
	FileHeader = "Scagent-File"
)
