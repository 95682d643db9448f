package jobs

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/syntax/calendar"
)

// Each release rejects the fields, parameters and routes that it does not know. An agent passes such a rejection of
// another node on to its client, with the name of that node. The command then knows which host needs the upgrade.

// isRejection reports whether a node might respond with status to a field, parameter or route that
// it doesn't know.
func isRejection(status int) bool {
	return status == http.StatusBadRequest || status == http.StatusNotFound || status == http.StatusMethodNotAllowed
}

// attribute records in err the name of the node that returned it.
func (o *Owners) attribute(err error, node string) error {
	var e *api.Error
	if errors.As(err, &e) {
		e.Node = o.nameOf(node)
	}
	return err
}

// attributeAnswer adds node's name to the JSON error in the body of res, preserving any unknown
// fields.
func (o *Owners) attributeAnswer(res *http.Response, node string) {
	body, _ := io.ReadAll(io.LimitReader(res.Body, maxErrorBytes)) // an incomplete error does not parse
	res.Body.Close()

	var rejection struct {
		Error map[string]json.RawMessage `json:"error"`
	}
	if err := json.Unmarshal(body, &rejection); err == nil && rejection.Error != nil {
		rejection.Error["node"] = encode(o.nameOf(node))
		body = encode(rejection)
	}
	res.Body = io.NopCloser(bytes.NewReader(body))
}

// nameOf returns the name of a member, or "".
func (o *Owners) nameOf(node string) string {
	for _, m := range o.Members() {
		if m.ID == node {
			return m.Name
		}
	}
	return ""
}

// ReleaseOf returns the release of a member, as far as gossip shows it.
func ReleaseOf(m *membership.Member) release.Number {
	return release.Of(release.Peer{
		Announced:       release.Number(m.Document.Release),
		RunsCheckpoints: m.Document.Checkpoints,
		KnowsRemovals:   m.Traits.Has(membership.KnowsRemovals),
		KnowsKeepers:    m.Traits.Has(membership.KnowsKeepers),
	})
}

// checkLeaderReads returns an error if the keepers' leader is so old that it would accept options
// but interpret them differently.
func (o *Owners) checkLeaderReads(pool string, options *api.OptionsSpec) error {
	if !calendar.DaysChangedSinceRelease3(options.Every) {
		return nil
	}

	for _, m := range o.Members() {
		if m.ID == pool && !ReleaseOf(&m).Has(release.CronDays) {
			return api.BadRequest("the keepers' leader is too old, and would run %q on the wrong days; hint: upgrade the hosts listed by: scagent keep", options.Every)
		}
	}
	return nil
}
