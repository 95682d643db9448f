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

// SetData replaces the user's data about this node, which is any JSON. Other members see it within
// seconds. Data that is too large fails with membership.ErrDocumentTooLarge and changes nothing.
func (a *Agent) SetData(data json.RawMessage) error {
	if err := a.running(); err != nil {
		return err
	}
	if !utf8.Valid(data) {
		return errors.New("the data is not valid UTF-8")
	}

	return a.settings.Change(func(s *state.Values) error { return a.setData(s, data, s.Given) })
}

// ChangeData sets and removes keys in the user's data about this node. Concurrent changes of different keys all take effect.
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

// SetGivenData applies the data of a configuration that was read again. Keys that have
// changed in the configuration replace those set with SetData.
func (a *Agent) SetGivenData(given json.RawMessage) error {
	return a.settings.Change(func(s *state.Values) error {
		data := state.MergeData(a.Data(), s.Given, given)
		if data == nil {
			data = json.RawMessage("null")
		}
		return a.setData(s, data, given)
	})
}

// setData announces new data, and keeps it together with the data of the configuration.
func (a *Agent) setData(s *state.Values, data, given json.RawMessage) error {
	data = slices.Clone(data)
	if err := a.document.change(func(d *membership.Document) { d.Data = data }); err != nil {
		return err
	}

	s.Data = data
	s.Given = given
	return nil
}

// Data returns the data that SetData or the configuration has set.
func (a *Agent) Data() json.RawMessage { return a.Self().Document.Data }
