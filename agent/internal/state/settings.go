package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"reflect"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks/query"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

const settingsVersion = 1

// Values are the values that were set at run time. They stay valid after a restart.
type Values struct {
	Version   int             `json:"version"`
	Available *bool           `json:"available,omitempty"` // nil if never set
	Data      json.RawMessage `json:"data,omitempty"`      // nil if never set
	// Given is the data from the configuration at the last start. Keys that have changed in the
	// configuration since then override Data.
	Given json.RawMessage `json:"given,omitempty"`

	// These apply while Available is false. Vacated makes the worker reject even forced tasks, and
	// Until is when it becomes available again by itself.
	Vacated bool      `json:"vacated,omitempty"`
	Until   time.Time `json:"until,omitzero"` // zero means never

	// Remote is set while another member has taken the worker out of use. It is kept apart from the fields above, which
	// belong to this host's own user, so that no remote command can undo those.
	Remote *Outage `json:"remote,omitempty"`

	invite.List
	OpenPool OpenPool `json:"open_pool,omitzero"` // read from existing files, but never set
}

// Outage describes how a worker was taken out of use. Its fields mean the same as Values.Vacated
// and Values.Until.
type Outage struct {
	Vacated bool      `json:"vacated,omitempty"`
	Until   time.Time `json:"until,omitzero"`
}

// RejectsForced reports whether the local or the remote setting makes the worker reject forced tasks too.
func (v *Values) RejectsForced() bool { return v.Vacated || v.Remote != nil && v.Remote.Vacated }

// EndUnavailable marks the worker as available again.
func (v *Values) EndUnavailable() {
	available := true
	v.Available = &available
	v.Vacated = false
	v.Until = time.Time{}
}

// Settings is the Values together with the file that stores them. The zero value has no file.
type Settings struct {
	path    string    // empty if the settings aren't stored
	written time.Time // when an earlier start last wrote the file

	mu sync.Mutex // also held while the file is written
	Values
}

// OpenSettings returns the agent's settings. If keep is true, it restores them from earlier starts,
// and saves later changes. given is the data from the configuration.
func OpenSettings(h *home.Home, keep bool, given json.RawMessage, logger *slog.Logger) (*Settings, error) {
	k := &Settings{Values: Values{Version: settingsVersion, Given: given}}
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
			logger.Warn("agent: can't read the saved settings, so they are ignored", "file", k.path, "err", err)
		}
		return k, nil
	}

	k.Available = old.Available
	k.Vacated = old.Vacated
	k.Until = old.Until
	k.Remote = old.Remote
	k.Invitations = old.Invitations
	k.OpenPool = old.OpenPool
	if fi, err := os.Stat(k.path); err == nil {
		k.written = fi.ModTime()
	}

	if old.Data == nil {
		return k, nil
	}
	k.Data = MergeData(old.Data, old.Given, given)
	if err := k.save(); !fsutil.NoSpace(err) { // tolerate a full disk; the next start merges the same data again
		return k, err
	}
	return k, nil
}

func readSettings(path string) (s Values, err error) {
	b, _, err := home.ReadFile(path, 16<<20)
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err == nil && s.Version != settingsVersion {
		err = fmt.Errorf("it has format version %d, but this binary reads version %d", s.Version, settingsVersion)
	}
	return s, err
}

// Change lets apply modify the settings, and saves them if apply succeeds. Calls are serialized.
func (k *Settings) Change(apply func(*Values) error) error {
	k.mu.Lock()
	defer k.mu.Unlock()

	if err := apply(&k.Values); err != nil {
		return err
	}
	return k.save()
}

func (k *Settings) save() error {
	if k.path == "" {
		return nil
	}
	if err := home.WriteJSON(k.path, k.Values); err != nil {
		return fmt.Errorf("the change took effect, but will be lost after a restart: %w", err)
	}
	return nil
}

// MergeData merges data that was set at run time with a configuration that has changed from
// before to now. Changed keys of the configuration take precedence.
func MergeData(set, before, now json.RawMessage) json.RawMessage {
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

	// New and changed keys of the configuration.
	for k, v := range is {
		if old, ok := was[k]; !ok || !reflect.DeepEqual(old, v) {
			merged[k] = v
		}
	}

	// Keys that the configuration no longer has.
	for k, old := range was {
		if _, ok := is[k]; !ok && reflect.DeepEqual(merged[k], old) { // otherwise it was set at run time
			delete(merged, k)
		}
	}

	text, err := json.Marshal(merged)
	if err != nil || (len(merged) == 0 && len(is) == 0) {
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

// OpenPool is what a node has stored about an open pool that an invitation secured while it ran.
type OpenPool struct {
	RunAs string `json:"run_as,omitempty"` // the user that its tasks keep running as, unless the policy sets one
}

// WrittenAt returns the time at which an earlier start last wrote the file.
func (k *Settings) WrittenAt() time.Time { return k.written }

// BindInvitations ties each invitation that doesn't record a secret to the oldest secret in
// history, as invite.List.Bind does, and saves any change.
func (k *Settings) BindInvitations(history secret.Chain) error {
	k.mu.Lock()
	defer k.mu.Unlock()

	changed := k.Bind(history)
	if !changed {
		return nil
	}
	return k.save()
}

// View calls read while no change is in progress.
func (k *Settings) View(read func(*Values)) {
	k.mu.Lock()
	defer k.mu.Unlock()

	read(&k.Values)
}
