package schema

// These headers of /v1/blobs save copies. Agents before release 7 do not know them.
const (
	// BlockHeader lets the agent keep an upload in memory, see client.PutBlock.
	BlockHeader = "Scagent-Block"

	// LinkHeader replaces the body of an upload. It has the name of a hard link that the client has made in the directory of
	// the blobs, which begins with LinkPrefix.
	LinkHeader = "Scagent-Linked-File"
	LinkPrefix = "incoming-link"

	// FileHeader has the path of a blob, in the answer to HEAD.
	FileHeader = "Scagent-File"
)
