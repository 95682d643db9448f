package api

import (
	"encoding/json"
	"slices"
)

// DataChange sets and removes keys in the data of a node, and leaves the other keys alone. It is the body of PATCH /v1/data.
type DataChange struct {
	Set   map[string]json.RawMessage `json:"set,omitempty"`
	Unset []string                   `json:"unset,omitempty"`
}

// Apply returns data with the change applied. The data must be an object, null or empty.
func (c *DataChange) Apply(data json.RawMessage) (json.RawMessage, error) {
	var object map[string]json.RawMessage
	if len(data) > 0 && json.Unmarshal(data, &object) != nil {
		return nil, BadRequest("can't change a key, because the data is not a JSON object; hint: replace the data first, for example with '{}'")
	}
	if object == nil {
		object = map[string]json.RawMessage{}
	}

	for _, key := range c.Unset {
		delete(object, key)
	}
	for key, value := range c.Set {
		if slices.Contains(c.Unset, key) {
			return nil, BadRequest("can't both set and unset the key %.80q", key)
		}
		object[key] = value
	}
	return json.Marshal(object)
}

// HostChange is one operation on a host. At most one field may be set.
type HostChange struct {
	Available *AvailableRequest `json:"available,omitempty"`
	Drain     bool              `json:"drain,omitempty"`
	Data      *DataChange       `json:"data,omitempty"`
}

// Check returns an error unless c is exactly one valid operation.
func (c *HostChange) Check() error {
	switch {
	case c.Available != nil && !c.Drain && c.Data == nil:
		return c.Available.Check()
	case c.Available == nil && c.Drain && c.Data == nil:
		return nil
	case c.Available == nil && !c.Drain && c.Data != nil:
		_, err := c.Data.Apply(nil)
		return err
	}
	return BadRequest("expected exactly one of available, drain and data")
}

// HostsRequest is the body of POST /v1/hosts.
type HostsRequest struct {
	On     []string   `json:"on"` // names, ids or patterns
	Change HostChange `json:"change"`
}

// HostOutcome is the result of a HostChange on one host.
type HostOutcome struct {
	ID    string `json:"id"`
	Name  string `json:"name"`
	Error string `json:"error,omitempty"` // why the host didn't make the change

	Availability *Availability `json:"availability,omitempty"` // set after a change of availability
}
