package agent

import (
	"encoding/json"
	"errors"
	"slices"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/membership"
)

// SetData replaces this node's data (see Config.Data), which can be any JSON. Other members see the
// change within seconds. If the data is too large, SetData changes nothing, and its error wraps
// membership.ErrDocumentTooLarge.
func (a *Agent) SetData(data json.RawMessage) error {
	if err := a.running(); err != nil {
		return err
	}
	if !utf8.Valid(data) {
		return errors.New("the data is not valid UTF-8")
	}

	return a.settings.Change(func(s *state.Values) error { return a.setData(s, data, s.Given) })
}

// ChangeData sets and removes individual keys in this node's data (see Config.Data). Concurrent
// changes of different keys all take effect. Like SetData, it fails if the result is too large.
func (a *Agent) ChangeData(change api.DataChange) error {
	if err := a.running(); err != nil {
		return err
	}

	return a.settings.Change(func(s *state.Values) error {
		data, err := change.Apply(a.Data())
		if err != nil {
			return err
		}
		if !utf8.Valid(data) {
			return errors.New("the data is not valid UTF-8")
		}
		return a.setData(s, data, s.Given)
	})
}

// SetGivenData applies a new value of Config.Data to a running agent, for a program that has
// reloaded its configuration. Keys whose configured value has changed replace the values set with
// SetData. Other keys keep their current values.
func (a *Agent) SetGivenData(given json.RawMessage) error {
	return a.settings.Change(func(s *state.Values) error {
		data := state.MergeData(a.Data(), s.Given, given)
		if data == nil {
			data = json.RawMessage("null")
		}
		return a.setData(s, data, given)
	})
}

// setData announces data to the pool, and records it in s. given is the configured data, which is
// recorded too.
func (a *Agent) setData(s *state.Values, data, given json.RawMessage) error {
	data = slices.Clone(data)
	if err := a.document.change(func(d *membership.Document) { d.Data = data }); err != nil {
		return err
	}

	s.Data = data
	s.Given = given
	return nil
}

// Data returns this node's current data, as set by Config.Data, SetData or ChangeData.
func (a *Agent) Data() json.RawMessage { return a.Self().Document.Data }
