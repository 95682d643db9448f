package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"reflect"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/query"
	"github.com/scagent/scagent/tasks/store/journal"
)

const settingsVersion = 1

// settings are the values that were set at run time. They stay valid after a restart.
type settings struct {
	Version   int             `json:"version"`
	Available *bool           `json:"available,omitempty"` // nil: never set
	Data      json.RawMessage `json:"data,omitempty"`      // nil: never set
	// Given is the data of the configuration at the last start. Keys that have changed there since then
	// are newer than Data.
	Given json.RawMessage `json:"given,omitempty"`

	invite.List
	OpenPool openPool `json:"open_pool,omitzero"` // zero: this node was never in one, or still is
}

// keptSettings are the settings together with their file.
type keptSettings struct {
	path    string    // empty: they are not stored
	written time.Time // when an earlier start last wrote the file

	mu sync.Mutex // also held while the file is written
	settings
}

// openSettings restores the settings of earlier starts if keep is true. given is the data of the
// configuration.
func openSettings(h *home.Home, keep bool, given json.RawMessage, logger *log.Logger) (*keptSettings, error) {
	k := &keptSettings{settings: settings{Version: settingsVersion, Given: given}}
	if !keep {
		return k, nil
	}
	k.path = h.Path("settings.json")
	if h.Moved {
		if err := os.RemoveAll(k.path); err != nil {
			return nil, fmt.Errorf("settings: %w", err)
		}
	}
	old, err := readSettings(k.path)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			logger.Printf("[WARN] agent: the settings of earlier starts are ignored, because their file cannot be read: file=%s err=%q", k.path, fmt.Sprint(err))
		}
		return k, nil
	}
	k.Available, k.Invitations, k.OpenPool = old.Available, old.Invitations, old.OpenPool
	if fi, err := os.Stat(k.path); err == nil {
		k.written = fi.ModTime()
	}
	if old.Data == nil {
		return k, nil
	}
	k.Data = mergeData(old.Data, old.Given, given)
	if err := k.save(); !journal.NoSpace(err) { // otherwise the next start merges the same again
		return k, err
	}
	return k, nil
}

func readSettings(path string) (s settings, err error) {
	b, _, err := home.ReadFile(path, 16<<20)
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err == nil && s.Version != settingsVersion {
		err = fmt.Errorf("it has version %d, and this program knows version %d", s.Version, settingsVersion)
	}
	return s, err
}

// change calls apply, one call at a time, and stores the changed settings unless it fails.
func (k *keptSettings) change(apply func(*settings) error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := apply(&k.settings); err != nil {
		return err
	}
	return k.save()
}

func (k *keptSettings) save() error {
	if k.path == "" {
		return nil
	}
	if err := home.WriteJSON(k.path, k.settings); err != nil {
		return fmt.Errorf("this is set now, but will be lost after a restart: %w", err)
	}
	return nil
}

// mergeData merges data that was set at run time with a configuration that has changed from
// before to now. Changed keys of the configuration take precedence.
func mergeData(set, before, now json.RawMessage) json.RawMessage {
	b, n := query.Decode(before), query.Decode(now)
	if reflect.DeepEqual(b, n) {
		return set
	}
	merged, ok1 := keysOf(query.Decode(set))
	was, ok2 := keysOf(b)
	is, ok3 := keysOf(n)
	if !ok1 || !ok2 || !ok3 {
		return now
	}
	for k, v := range is {
		if old, ok := was[k]; !ok || !reflect.DeepEqual(old, v) {
			merged[k] = v
		}
	}
	for k, old := range was {
		if _, ok := is[k]; !ok && reflect.DeepEqual(merged[k], old) { // otherwise it was set at run time
			delete(merged, k)
		}
	}
	text, err := json.Marshal(merged)
	if err != nil || len(merged) == 0 && len(is) == 0 {
		return now
	}
	return text
}

// keysOf returns the keys of an object. Missing data counts as an empty object.
func keysOf(v any) (keys map[string]any, ok bool) {
	if v == nil {
		return map[string]any{}, true
	}
	keys, ok = v.(map[string]any)
	return keys, ok
}

// SetData replaces the user's data about this node, which is any JSON. Other members see it within
// seconds. Data that is too large fails with membership.ErrDocumentTooLarge and changes nothing.
func (a *Agent) SetData(data json.RawMessage) error {
	if err := a.running(); err != nil {
		return err
	}
	if !utf8.Valid(data) {
		return errors.New("data is JSON, but not in UTF-8")
	}
	return a.settings.change(func(s *settings) error { return s.setData(&a.document, data, s.Given) })
}

// SetGivenData applies the data of a configuration that was read again. Keys that have
// changed in the configuration replace those set with SetData.
func (a *Agent) SetGivenData(given json.RawMessage) error {
	return a.settings.change(func(s *settings) error {
		data := mergeData(a.Data(), s.Given, given)
		if data == nil {
			data = json.RawMessage("null")
		}
		return s.setData(&a.document, data, given)
	})
}

// setData announces new data, and keeps it together with the data of the configuration.
func (s *settings) setData(own *ownDocument, data, given json.RawMessage) error {
	data = slices.Clone(data)
	if err := own.change(func(d *membership.Document) { d.Data = data }); err != nil {
		return err
	}
	s.Data, s.Given = data, given
	return nil
}

// Data returns the data that SetData or the configuration has set.
func (a *Agent) Data() json.RawMessage { return a.Self().Document.Data }
