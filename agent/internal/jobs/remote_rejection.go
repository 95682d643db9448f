package jobs

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api"
)

// A node rejects the fields, parameters and routes that it doesn't know. An agent passes such a
// rejection on to its client with the node's name, so that the user learns which host it came from.

// isRejection reports whether a node might respond with status to a field, parameter or route that
// it doesn't know.
func isRejection(status int) bool {
	return status == http.StatusBadRequest || status == http.StatusNotFound || status == http.StatusMethodNotAllowed
}

// attribute records in err the name of the node that returned it.
func (o *Owners) attribute(err error, node string) error {
	if e, ok := errors.AsType[*api.Error](err); ok {
		e.Node = o.nameOf(node)
	}
	return err
}

// attributeAnswer adds node's name to the JSON error in the body of res, preserving any unknown
// fields.
func (o *Owners) attributeAnswer(res *http.Response, node string) {
	body, _ := io.ReadAll(io.LimitReader(res.Body, maxErrorBytes)) // an incomplete error does not parse
	res.Body.Close()

	var rejection struct {
		Error map[string]json.RawMessage `json:"error"`
	}
	if err := json.Unmarshal(body, &rejection); err == nil && rejection.Error != nil {
		rejection.Error["node"] = encode(o.nameOf(node))
		body = encode(rejection)
	}
	res.Body = io.NopCloser(bytes.NewReader(body))
}

// nameOf returns the name of a member, or "".
func (o *Owners) nameOf(node string) string {
	for _, m := range o.Members() {
		if m.ID == node {
			return m.Name
		}
	}
	return ""
}
