package taskmeta

import (
	"maps"
	"strings"
)

// Notes are the notes of a task. Copies of a task share them, so the methods return a changed copy.
type Notes map[Key]string

// With returns n with a note set.
func (n Notes) With(key Key, value string) Notes {
	changed := make(Notes, len(n)+1)
	maps.Copy(changed, n)
	changed[key] = value
	return changed
}

// WithDefault is like With, but keeps the value that n already has.
func (n Notes) WithDefault(key Key, value string) Notes {
	if old, found := n[key]; found {
		value = old
	}
	return n.With(key, value)
}

// WithOrWithout is like With, but removes the note if value is empty.
func (n Notes) WithOrWithout(key Key, value string) Notes {
	if value == "" {
		return n.Without(key)
	}
	return n.With(key, value)
}

// Without returns n without some notes.
func (n Notes) Without(keys ...Key) Notes {
	changed := maps.Clone(n)
	for _, key := range keys {
		delete(changed, key)
	}
	return changed
}

// Join returns a user's metadata together with the notes, as they are stored and sent.
func Join(metadata map[string]string, n Notes) map[string]string {
	if len(n) == 0 {
		return metadata
	}

	all := make(map[string]string, len(metadata)+len(n))
	maps.Copy(all, metadata)
	for key, value := range n {
		all[string(key)] = value
	}
	return all
}

// Split reverses Join. It removes the notes from all, which it returns as the metadata.
func Split(all map[string]string) (metadata map[string]string, n Notes) {
	for key, value := range all {
		if !strings.HasPrefix(key, Prefix) {
			continue
		}
		if n == nil {
			n = Notes{}
		}
		n[Key(key)] = value
		delete(all, key)
	}

	if len(all) == 0 {
		return nil, n
	}
	return all, n
}
