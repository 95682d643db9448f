package tasks

import (
	"net/url"
	"path"
	"strings"
)

// Sources says where the files of a job are on the submitter's host. Its keys are the names of files and directories in
// the work directory, where "." is the work directory itself. Its values are absolute paths with slashes.
type Sources map[string]string

// MaxSourcesBytes limits the text of Sources.
const MaxSourcesBytes = 4 << 10

// ParseSources is the reverse of Sources.String. It leaves out what it cannot read.
func ParseSources(text string) Sources {
	values, _ := url.ParseQuery(text) // it returns the valid parts too
	s := Sources{}
	for name := range values {
		s[name] = values.Get(name)
	}
	return s
}

// String returns the sources in the form of the query of a URL. It returns "" if that exceeds MaxSourcesBytes.
func (s Sources) String() string {
	values := url.Values{}
	for name, at := range s {
		values.Set(name, at)
	}

	text := values.Encode()
	if len(text) > MaxSourcesBytes {
		return ""
	}
	return text
}

// PathOf returns the path on the submitter's host of a file in the work directory, or "" if it is not known.
func (s Sources) PathOf(name string) string {
	for above := name; above != "." && above != "/"; above = path.Dir(above) {
		if at, ok := s[above]; ok {
			return at + strings.TrimPrefix(name, above)
		}
	}

	if top, ok := s["."]; ok {
		return path.Join(top, name)
	}
	return ""
}
