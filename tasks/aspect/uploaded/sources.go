// Package uploaded records when and where a submitter read a job's files, so that later commands can
// tell which of them have changed.
package uploaded

import (
	"net/url"
	"path"
	"strings"
)

// Sources records where a job's uploaded files are on the submitter's host. Each key is a file or
// directory in the work directory, where "." is that directory itself. Each value is an absolute,
// slash-separated path.
type Sources map[string]string

// MaxSourcesBytes is the maximum length of the result of Sources.String.
const MaxSourcesBytes = 4 << 10

// ParseSources parses the result of Sources.String, and skips entries that it can't read.
func ParseSources(text string) Sources {
	values, _ := url.ParseQuery(text) // even after an error, values has the valid entries
	s := Sources{}
	for name := range values {
		s[name] = values.Get(name)
	}
	return s
}

// String encodes s as a URL query. It returns "" if the result would exceed MaxSourcesBytes.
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

// PathOf returns the path on the submitter's host of a file in the work directory, or "" if it is not
// known.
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
