package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
)

const (
	// maxAnswerBytes limits a response that is decoded as a whole. It is large enough for a result
	// of tasks.MaxCalleeValueBytes.
	maxAnswerBytes = 512 << 20
	// maxErrorBytes limits how much of an error is read.
	maxErrorBytes = 64 << 10
)

// addresses is the argument of Diagnose. If it is passed as the body to Client.do, it is sent in a
// header instead.
type addresses []string

// do sends a request and returns the answer if its status is a success. body is nil, addresses, a
// byteRange, a projectFile, an io.Reader, the lines of a batch, or a value that is sent as JSON.
func (c *Client) do(ctx context.Context, method, path string, query url.Values, body any) (*http.Response, error) {
	req, err := c.newRequest(ctx, method, path, query, body)
	if err != nil {
		return nil, err
	}

	resp, err := c.http.Do(req)
	if err != nil {
		return nil, c.failed(ctx, err)
	}

	c.reportIncomplete(resp.Header.Get(api.IncompleteHeader))
	if resp.StatusCode < 200 || resp.StatusCode > 299 {
		defer resp.Body.Close()
		return nil, c.refused(resp)
	}
	return resp, nil
}

// withHeader returns a copy of c that adds one header to its requests.
func (c *Client) withHeader(name, value string) *Client {
	own := *c
	own.headerName = name
	own.headerValue = value
	return &own
}

// newRequest returns the request for the arguments of do.
func (c *Client) newRequest(ctx context.Context, method, path string, query url.Values, body any) (*http.Request, error) {
	header := http.Header{}
	r, err := encodeBody(body, header)
	if err != nil {
		return nil, err
	}

	if c.sources != "" && method == http.MethodPost {
		header.Set(api.SourcesHeader, c.sources)
	}
	if c.packing != "" && method == http.MethodPost {
		header.Set(api.PackingHeader, c.packing)
	}
	if c.syntax != "" && method == http.MethodPost {
		header.Set(api.SyntaxHeader, c.syntax)
	}
	if c.headerName != "" {
		header.Set(c.headerName, c.headerValue)
	}
	if c.view != "" {
		header.Set(api.ViewHeader, c.view)
	}
	if c.notices {
		header.Set(api.NoticesHeader, "1")
	}
	if c.token.text != "" {
		header.Set("Authorization", "Bearer "+c.token.text)
	}

	target := c.base + path
	if len(query) > 0 {
		target += "?" + query.Encode()
	}

	req, err := http.NewRequestWithContext(ctx, method, target, r)
	if err != nil {
		return nil, err
	}
	req.Header = header
	return req, nil
}

// encodeBody returns a reader for the body argument of do, or nil if the request has no body. It
// also sets the headers that go with the body.
func encodeBody(body any, header http.Header) (io.Reader, error) {
	var r io.Reader
	switch b := body.(type) {
	case nil:
	case addresses:
		if len(b) > 0 {
			header.Set(api.AddrsHeader, strings.Join(b, ","))
		}
	case byteRange:
		header.Set("Range", string(b))
	case projectFile:
		header.Set(api.ProjectFileHeader, url.PathEscape(string(b)))
	case *lines:
		r = b
		header.Set("Content-Type", api.NDJSON)
		if b.head.Command != "" {
			header.Set(api.CommandHeader, url.PathEscape(b.head.Command))
		}
		if b.head.ClientHalt != "" {
			header.Set(api.ClientHaltHeader, b.head.ClientHalt)
		}
	case upload:
		r = b
		header.Set("Content-Type", "application/octet-stream")
		header.Set(api.SizeHeader, strconv.FormatInt(b.size, 10))
	case io.Reader:
		r = b
		header.Set("Content-Type", "application/octet-stream")
	default:
		var j bytes.Buffer
		e := json.NewEncoder(&j)
		e.SetEscapeHTML(false) // the escapes of < would take six times as many bytes
		if err := e.Encode(body); err != nil {
			return nil, fmt.Errorf("encode the request: %w", err)
		}
		r = &j
		header.Set("Content-Type", "application/json")
	}

	// These fields are sent as headers.
	if s, ok := body.(api.SubmitRequest); ok {
		if s.Wait > 0 {
			header.Set(api.WaitHeader, s.Wait.String())
		}
		if s.Unmatched {
			header.Set(api.UnmatchedHeader, "1")
		}
	}
	return r, nil
}

// failed converts an error from sending a request or reading its response to the error that the
// caller gets.
func (c *Client) failed(ctx context.Context, err error) error {
	var none *NoAnswerError
	var denied *home.NoAccessError

	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.As(err, &none):
		return none
	case errors.As(err, &denied):
		return denied
	}

	if urlErr, ok := errors.AsType[*url.Error](err); ok {
		err = urlErr.Err
	}
	return fmt.Errorf("the agent at %s %w: %w", c.addr, ErrHungUp, err)
}

// ErrHungUp is wrapped by the error for a connection that broke during a request. It is unknown
// whether the agent has carried out the request.
var ErrHungUp = errors.New("closed the connection")

// refused returns the error contained in an unsuccessful response.
func (c *Client) refused(resp *http.Response) error {
	b, _ := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes)) // a read error shows up below, as invalid JSON

	var e api.ErrorBody
	err := json.Unmarshal(b, &e)
	if err != nil || e.Error == nil || e.Error.Message == "" {
		return fmt.Errorf("the program at %s isn't a scagent agent: it answered %s", c.addr, resp.Status)
	}
	e.Error.Status = resp.StatusCode

	if e.Error.Code != api.CodeUnauthorized {
		return e.Error
	}

	// The client knows better than the agent why it has no valid token.
	switch {
	case c.token.text != "":
		e.Error.Message = fmt.Sprintf("the agent at %s rejected the token in %s; hint: check whether the token belongs to another agent", c.addr, c.token.source)
	case c.token.why != nil:
		e.Error.Message = fmt.Sprintf("the agent at %s requires a token: %v", c.addr, c.token.why)
	}
	return e.Error
}

// call sends a request whose answer is not needed.
func (c *Client) call(ctx context.Context, method, path string, body any) error {
	resp, err := c.do(ctx, method, path, nil, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	// Only a connection whose answer was read can be reused.
	if _, err := io.Copy(io.Discard, io.LimitReader(resp.Body, maxErrorBytes)); err != nil {
		return c.failed(ctx, err)
	}
	return nil
}

// ask sends a request and decodes the answer.
func ask[T any](ctx context.Context, c *Client, method, path string, query url.Values, body any) (answer T, err error) {
	resp, err := c.do(ctx, method, path, query, body)
	if err != nil {
		return answer, err
	}
	defer resp.Body.Close()

	if err := json.NewDecoder(io.LimitReader(resp.Body, maxAnswerBytes)).Decode(&answer); err != nil {
		return answer, c.failed(ctx, err)
	}
	return answer, nil
}

// askEach sends a request and yields the values of the answer as they arrive. It ends after an
// error.
func askEach[T any](ctx context.Context, c *Client, path string, body any) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		resp, err := c.doStream(ctx, http.MethodPost, path, nil, body)
		if err != nil {
			yield(none, err)
			return
		}
		defer resp.Body.Close()

		d := json.NewDecoder(resp.Body)
		for {
			var v T
			err := d.Decode(&v)
			if err == io.EOF {
				return
			}
			if err != nil {
				err = c.failed(ctx, err)
			}

			more := yield(v, err)
			if !more || err != nil {
				return
			}
		}
	}
}
