package jobs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// maxPeerBytes limits the size of a response from another node that is read into memory.
const maxPeerBytes = 256 << 20

// Peers sends requests to other nodes.
type Peers struct {
	Transport http.RoundTripper // the hosts of URLs are node ids
	Header    http.Header       // is sent with each request
}

// Call sends a request to node, and turns an unsuccessful response into a *api.Error. in is the
// request body: nil, an io.Reader, or a value to encode as JSON. out receives the response: it is
// nil, a func(io.Reader) error that reads the body, or a pointer to decode JSON into.
func (p Peers) Call(ctx context.Context, method, node, path string, in, out any) error {
	body, isReader := in.(io.Reader)
	if !isReader && in != nil {
		body = jsonBody(in)
	}

	req, err := http.NewRequestWithContext(ctx, method, "http://"+node+path, body)
	if err != nil {
		return err
	}
	maps.Copy(req.Header, p.Header)

	res, err := p.Transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()

	if res.StatusCode != http.StatusOK {
		return refusalOf(res)
	}
	if read, ok := out.(func(io.Reader) error); ok {
		return read(answerBody{res.Body, res.ContentLength})
	}

	b, err := io.ReadAll(io.LimitReader(res.Body, maxPeerBytes))
	if err != nil || out == nil {
		return err
	}

	err = json.Unmarshal(b, out)
	return err
}

// refusalOf converts an unsuccessful response into a *api.Error.
func refusalOf(res *http.Response) error {
	b, _ := io.ReadAll(io.LimitReader(res.Body, maxPeerBytes)) // the status is enough
	e := &api.Error{Message: cmp.Or(strings.TrimSpace(string(b)), res.Status), Status: res.StatusCode}
	json.Unmarshal(b, &api.ErrorBody{Error: e}) // may fail, since the port rejects some requests in plain text
	e.Message = phrase.Clean(e.Message[:min(len(e.Message), 1000)])
	return e
}

// Request returns the request for a blob that node serves below path. The download counts as a put.
func (p Peers) Request(node, path, hash string, limit int64) blob.Request {
	from := func(name string, _ bool) blob.Route {
		return blob.Route{URL: "http://" + node + path + name, Transport: withHeader{p.Transport, p.Header}, Refusal: refusalOf}
	}
	return blob.Request{Name: hash, Size: blob.UnknownSize, Limit: max(limit, 1), From: from, IsPut: true}
}

// withHeader is a transport that adds headers to each request.
type withHeader struct {
	http.RoundTripper
	header http.Header
}

func (t withHeader) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	maps.Copy(req.Header, t.header)
	return t.RoundTripper.RoundTrip(req)
}

// answerBody is the body that Call passes to a function.
type answerBody struct {
	io.Reader
	size int64 // -1 if unknown
}

// sizeOfAnswer returns the size of a body that Call has passed, or -1.
func sizeOfAnswer(body io.Reader) int64 {
	if b, ok := body.(answerBody); ok {
		return b.size
	}
	return -1
}

// jsonBody returns v as JSON.
func jsonBody(v any) io.Reader {
	b, _ := json.Marshal(v) // callers pass only values that marshal
	return bytes.NewReader(b)
}
