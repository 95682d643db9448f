package api

// Receipt is the body of POST /v1/tasks/{id}/receipt, which confirms that the output files were
// downloaded.
type Receipt struct {
	OtherUser bool `json:"other_user,omitempty"` // the receiver is not the owner of the job
}
