package server

import (
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
)

func (h *handler) submit(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	follow := isOn(q, "follow", false)
	dry := isOn(q, "dry_run", false)
	if follow && dry {
		return api.BadRequest("follow and dry_run can't be used together, because a dry run starts nothing")
	}

	s, err := h.readSubmission(w, r)
	if err != nil {
		return err
	}

	switch {
	case dry:
		workers, err := h.jobs.DryRun(r.Context(), s)
		return answer(w, workers, err)
	case follow:
		events, err := h.jobs.SubmitFollowed(r.Context(), s)
		return answerEvents(w, r, events, err)
	}
	accepted, err := h.jobs.Submit(r.Context(), s)
	return answer(w, accepted, err)
}

// readSubmission reads the body and the headers of a submission.
func (h *handler) readSubmission(w http.ResponseWriter, r *http.Request) (s jobs.Submission, err error) {
	body, err := h.readJSON(w, r, maxTaskBody)
	if err != nil {
		return s, err
	}
	if s, err = jobs.ParseSubmission(r.Context(), body); err != nil {
		return s, err
	}

	if v := r.Header.Get(api.WaitHeader); v != "" {
		if s.Wait, err = time.ParseDuration(v); err != nil || s.Wait <= 0 {
			return s, api.BadRequest("invalid %s header %.80q: expected a positive duration such as 500ms", api.WaitHeader, v)
		}
	}

	s.Unmatched = r.Header.Get(api.UnmatchedHeader) != ""
	s.Notices = r.Header.Get(api.NoticesHeader) != ""
	s.Provenance = provenanceOf(r)
	return s, nil
}

func provenanceOf(r *http.Request) jobs.Provenance {
	return jobs.Provenance{
		Sources: r.Header.Get(api.SourcesHeader),
		Packing: r.Header.Get(api.PackingHeader),
		Syntax:  r.Header.Get(api.SyntaxHeader),
	}
}

func (h *handler) reusable(w http.ResponseWriter, r *http.Request) error {
	body, err := h.readJSON(w, r, maxTaskBody)
	if err != nil {
		return err
	}

	var req api.ReusableRequest
	if err := api.Unmarshal(body, &req); err != nil {
		return err
	}

	found, err := h.jobs.Reusable(r.Context(), req)
	return answer(w, found, err)
}
