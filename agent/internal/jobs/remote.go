package jobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// maxErrorBytes is how much of another node's error response is read.
const maxErrorBytes = 256 << 10

// bodyHeaders are the headers that are forwarded only along with the body of a Request.
var bodyHeaders = []string{
	"Content-Type",
	api.WaitHeader,
	api.UnmatchedHeader,
	api.NoticesHeader,
	api.CommandHeader,
	api.SourcesHeader,
	api.PackingHeader,
	api.SyntaxHeader,
}

// Request is a request of the HTTP API for another node.
type Request struct {
	Method string
	Path   string      // escaped
	Query  string      // escaped
	Header http.Header // only Range, api.ViewHeader and the headers that describe a body are sent
	Body   []byte
}

// Remote is another node that owns a task or run.
type Remote struct {
	owners *Owners
	nodes  []string // the possible owners; almost always just one (see Owners.Send)
	id     tasks.ID
}

// Send sends req to the owner and returns its response, which may contain an error in JSON. The
// caller must close the body.
func (r *Remote) Send(ctx context.Context, req Request) (*http.Response, error) {
	o := r.owners
	res, err := o.Send(ctx, req, r.nodes, r.id)
	if err == nil || !o.poolOwns(r.id) {
		return res, err
	}

	if req.Method == http.MethodGet { // the next leader may answer
		if err := o.awaitOwningPool(ctx, r.id); err != nil {
			return nil, err
		}
		res, err = o.Send(ctx, req, r.nodes, r.id)
	}
	return res, explainLostLeader(err, req.Method, r.id)
}

// Send sends a request to the owner of a task. There are several candidates if their node ids begin alike, which happens
// by chance once in 2^40. Send then asks them in turn until one knows the task.
func (o *Owners) Send(ctx context.Context, req Request, nodes []string, id tasks.ID) (*http.Response, error) {
	err := tasks.ErrUnknown
	for i, node := range nodes {
		var res *http.Response
		if res, err = o.ask(ctx, o.Transport, node, req, bytes.NewReader(req.Body)); err != nil {
			continue
		}

		if res.StatusCode != http.StatusNotFound || i == len(nodes)-1 {
			return res, nil
		}
		res.Body.Close()
	}

	if e, ok := errors.AsType[*api.Error](err); ok {
		return nil, o.away(id, e.Status, e.Message)
	}
	return nil, err
}

// ask sends a request with a body to one node. If it returns a *api.Error, the message is a
// phrase that should follow the node's name, such as "isn't responding".
func (o *Owners) ask(ctx context.Context, via http.RoundTripper, node string, r Request, body io.Reader) (*http.Response, error) {
	req, err := o.newRequest(ctx, node, r, body)
	if err != nil {
		return nil, err
	}

	present, cancel := o.WhilePresent(ctx, node)
	res, err := via.RoundTrip(req.WithContext(present))
	if err != nil {
		why := fmt.Sprintf("isn't responding: %v", err)
		if present.Err() != nil && ctx.Err() == nil {
			why = notInPool
		}
		cancel()
		return nil, &api.Error{Code: api.CodeOwnerAway, Message: why, Status: http.StatusServiceUnavailable}
	}
	o.links.Unpack(res, content.MaxBytes)
	res.Body = cancellingBody{res.Body, cancel}

	switch {
	case res.StatusCode == http.StatusRequestedRangeNotSatisfiable: // the client has asked for too much
	case res.StatusCode >= 300 && res.Header.Get("Content-Type") != "application/json":
		res.Body.Close()
		return nil, &api.Error{Code: api.CodeOwnerAway, Message: "responded with " + res.Status, Status: http.StatusBadGateway}
	case isRejection(res.StatusCode):
		o.attributeAnswer(res, node)
	}
	return res, nil
}

// newRequest builds the HTTP request that forwards r to node.
func (o *Owners) newRequest(ctx context.Context, node string, r Request, body io.Reader) (*http.Request, error) {
	target := "http://" + node + OwnedPrefix + r.Path
	if r.Query != "" {
		target += "?" + r.Query
	}
	req, err := http.NewRequest(r.Method, target, body)
	if err != nil {
		return nil, err
	}

	// No other header is forwarded, above all not the client's token.
	req.Header.Set(AskerHeader, o.Self)
	for _, name := range bodyHeaders {
		if v := r.Header.Get(name); v != "" && req.Body != http.NoBody {
			req.Header.Set(name, v)
		}
	}
	for _, name := range []string{"Range", api.ViewHeader} {
		if v := r.Header.Get(name); v != "" {
			req.Header.Set(name, v)
		}
	}
	if r.Method == http.MethodPost {
		req.Header.Set(UserHeader, url.QueryEscape(api.UserOf(ctx)))
		findCaller(ctx).addTo(req.Header)
	}
	if ticket, ok := ctx.Value(ticketKey{}).(string); ok {
		req.Header.Set(TicketHeader, ticket)
	}
	if consumer, ok := master.ConsumerOf(ctx); ok {
		req.Header.Set(ConsumerHeader, consumer.String())
	}
	if r.Method == http.MethodGet {
		o.links.Accept(req)
	}
	return req, nil
}

// cancellingBody releases the context of its request when it is closed.
type cancellingBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b cancellingBody) Close() error {
	b.cancel() // first, or net/http would go on reading a stream that has no end
	return b.ReadCloser.Close()
}
