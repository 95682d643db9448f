package jobflags

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Speller corrects arguments and inputs that refer to a project file, but encode the accents in its
// name differently from the name on disk (see projectdir.Spellings). It is safe for concurrent use.
// A nil Speller changes nothing.
type Speller struct {
	spellings *projectdir.Spellings
	note      func(string)
	noted     sync.Once
}

// NewSpeller returns the speller of a project, or nil if listing is nil. note gets one message, about the first changed word.
func NewSpeller(listing *projectdir.Listing, note func(string)) *Speller {
	if listing == nil {
		return nil
	}
	return &Speller{spellings: listing.Spellings(), note: note}
}

// Word returns word as it is spelled on disk, if the whole word is the name of a project file.
// Otherwise it returns word unchanged.
func (s *Speller) Word(word string) string {
	if s == nil {
		return word
	}

	onDisk := s.spellings.OnDisk(word)
	if onDisk != word {
		s.noted.Do(func() {
			s.note(fmt.Sprintf("the accents in %s are encoded differently on disk, so tasks get the name as it's stored", phrase.Shorten(word, 200)))
		})
	}
	return onDisk
}

// Command returns a copy of argv with Word applied to each argument. If argv contains both
// spellings of a name, as when it renames the file, both are left unchanged.
func (s *Speller) Command(argv []string) []string {
	spelled := slices.Clone(argv)
	for i, word := range argv {
		if s != nil && !slices.Contains(argv, s.spellings.OnDisk(word)) {
			spelled[i] = s.Word(word)
		}
	}
	return spelled
}

// Task applies Word to the arguments of t, and to its output patterns, which must still match the files that the arguments
// name. It does not change other copies of t.
func (s *Speller) Task(t *tasks.Task) {
	if s == nil {
		return
	}

	t.Argv = s.Command(t.Argv)

	t.Args = slices.Clone(t.Args)
	for i, arg := range t.Args {
		t.Args[i] = s.jsonValue(arg)
	}

	patterns := outputs.Of(t)
	isChanged := false
	for i, p := range patterns {
		patterns[i].Glob = s.Word(p.Glob)
		isChanged = isChanged || patterns[i].Glob != p.Glob
	}
	if isChanged {
		outputs.Clear(t)
		outputs.Add(t, patterns)
	}
}

// jsonValue applies Word to a JSON string. It returns other JSON values unchanged.
func (s *Speller) jsonValue(value json.RawMessage) json.RawMessage {
	var word string
	if err := json.Unmarshal(value, &word); err != nil {
		return value
	}

	if onDisk := s.Word(word); onDisk != word {
		return tasks.JSONWord(onDisk)
	}
	return value
}
