package jobs

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/uploaded"
	"github.com/scagent/scagent/tasks/original"
)

// Submission is a request to run a job. The agent must already have any blobs that the task refers
// to.
type Submission struct {
	api.SubmitRequest
	Provenance
	Notices bool // also send the follower notices meant for people

	parsed bool // ParseSubmission created the task, so the service may modify it
}

// ParseSubmission parses the JSON of a api.SubmitRequest.
func ParseSubmission(ctx context.Context, body []byte) (s Submission, err error) {
	isOriginal := false
	if senderOf(ctx) == nil { // don't let another node refer to files on this host
		s.SubmitRequest, isOriginal, err = originalRequest(body)
	}
	if !isOriginal && err == nil {
		s.SubmitRequest, err = api.ParseRequest(body)
	}

	s.parsed = true
	return s, err
}

// task returns a task that the service may change. The task of a Go caller is copied through its JSON, so that it means
// the same for this agent as for the keepers.
func (s *Submission) task() (tasks.Task, error) {
	if s.parsed {
		return *s.Task.Task(), nil
	}

	text, err := json.Marshal(s.Task)
	if err != nil {
		return tasks.Task{}, api.BadTask("%v", err)
	}
	copied, err := api.ParseBatchTask(text)
	return *copied.Task(), err
}

// header returns the parts of the submission that are sent as HTTP headers.
func (s *Submission) header() http.Header {
	header := s.Provenance.header()
	if s.Wait > 0 {
		header.Set(api.WaitHeader, s.Wait.String())
	}
	if s.Unmatched {
		header.Set(api.UnmatchedHeader, "1")
	}
	if s.Notices {
		header.Set(api.NoticesHeader, "1")
	}
	return header
}

// Provenance records where a job's files came from, how they were packed, and which placeholder
// syntax its command uses. The fields mean the same as in tasks.Options.
type Provenance struct{ Sources, Packing, Syntax string }

// addTo merges p into a job's options. Sources are added to the existing ones. Packing and Syntax
// replace the existing values, unless they are empty or too long.
func (p Provenance) addTo(o *tasks.Options) {
	sources := uploaded.ParseSources(o.Sources)
	maps.Copy(sources, uploaded.ParseSources(p.Sources))
	o.Sources = sources.String()

	if p.Packing != "" && len(p.Packing) <= api.MaxPackingBytes {
		o.Packing = p.Packing
	}
	if p.Syntax != "" && len(p.Syntax) <= api.MaxPackingBytes {
		o.Syntax = p.Syntax
	}
}

func (p Provenance) header() http.Header {
	return http.Header{api.SourcesHeader: {p.Sources}, api.PackingHeader: {p.Packing}, api.SyntaxHeader: {p.Syntax}}
}

// parseOptions returns the options for a new job, with its owner taken from the request's context.
func parseOptions(ctx context.Context, o *api.OptionsSpec) (tasks.Options, error) {
	opt, err := o.Options()

	caller := findCaller(ctx)
	opt.Owner = caller.Owner
	opt.FirstHost = caller.FirstHost
	if s := senderOf(ctx); s != nil {
		opt.From = s.node
		opt.Request = s.request
	}
	return opt, err
}

// originalRequest parses a request whose task is in the format of strongloop/supercluster, and
// reports whether it was in that format. If the task refers to a file, the agent reads it, so the
// path must be absolute.
func originalRequest(body []byte) (r api.SubmitRequest, is bool, err error) {
	var form map[string]json.RawMessage
	err = json.Unmarshal(body, &form)
	if err != nil || !original.Is(form["task"]) {
		return r, false, nil
	}

	var rest struct {
		Task    json.RawMessage `json:"task"`
		Target  tasks.Target    `json:"target"`
		Options api.OptionsSpec `json:"options"`
	}
	if err := api.Unmarshal(body, &rest); err != nil {
		return r, true, err
	}

	r.Target = rest.Target
	r.Options = rest.Options
	*r.Task.Task(), err = original.Task(rest.Task, func(name string) (tasks.Content, error) {
		if !filepath.IsAbs(name) {
			return tasks.Content{}, fmt.Errorf("invalid fileName %.200q: expected an absolute path", name)
		}
		b, err := original.ReadFile(name, MaxTaskBytes)
		return tasks.Content{Inline: b}, err
	})
	return r, true, err
}
