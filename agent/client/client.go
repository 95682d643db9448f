package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
)

const (
	// maxAnswerBytes limits an answer that is decoded as a whole.
	maxAnswerBytes = 256 << 20
	// maxErrorBytes limits how much of an error is read.
	maxErrorBytes = 64 << 10
)

// Client sends requests to one agent. Its methods may be called from any goroutine.
type Client struct {
	addr    string // as the user knows it; constant
	base    string // begins every URL; constant
	token   token  // constant
	http    *http.Client
	stop    func() // ends the server of ForHandler; may be nil
	notices bool   // see Notify
	byJob   bool   // see ByJob
	sources string // see WithSources

	incomplete *func() // see OnIncomplete; a pointer, so that a Client is comparable
}

// Notify requests notices in the streams of submitted tasks: messages for the user. Call it before
// the first request.
func (c *Client) Notify() { c.notices = true }

var dialer = net.Dialer{Timeout: 5 * time.Second}

// New returns the client of an address: unix:///path/of/socket, or http://127.0.0.1:PORT, to which
// it sends the token of the agent there. It does not connect.
func New(addr string) (*Client, error) {
	if socket, ok := strings.CutPrefix(addr, "unix://"); ok {
		if !filepath.IsAbs(socket) {
			return nil, badAddr(addr, "has no absolute path")
		}
		return NewDial(addr, func(ctx context.Context) (net.Conn, error) { return dialer.DialContext(ctx, "unix", socket) }), nil
	}
	u, tcp, err := parseURL(addr)
	if err != nil {
		return nil, err
	}
	t, tcp, err := findToken(u.Hostname(), tcp)
	if err != nil {
		return nil, err
	}
	// It dials the address that was checked, because the name could resolve to another one later.
	c := NewDial(addr, func(ctx context.Context) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", tcp.String()) })
	c.base, c.token = "http://"+u.Host, t
	return c, nil
}

// NewDial returns a client that uses dial to open connections, for example to an in-memory
// listener. addr is the name of the agent in errors.
func NewDial(addr string, dial func(ctx context.Context) (net.Conn, error)) *Client {
	return &Client{addr: addr, base: "http://scagent", http: &http.Client{
		Transport: &http.Transport{
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				c, err := dial(ctx)
				if err != nil {
					return nil, notReached(addr, err)
				}
				return c, nil
			},
			MaxIdleConnsPerHost: 64,
			IdleConnTimeout:     30 * time.Second,
			DisableCompression:  true,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// Find returns the client of the address, or of SCAGENT_ADDR if the address is empty. If both are
// empty, it returns the client of the agent that home.Find selects, or the error of home.Find.
// That client connects only to an agent of this network namespace.
func Find(addr string) (*Client, error) {
	if addr = cmp.Or(addr, os.Getenv("SCAGENT_ADDR")); addr != "" {
		return New(addr)
	}

	env := home.OSEnv()
	a, err := env.Find()
	if err != nil {
		return nil, err
	}
	return NewDial("unix://"+a.Socket, env.Dialer(a).Dial), nil
}

// Addr returns the address of the agent.
func (c *Client) Addr() string { return c.addr }

// Close closes idle connections, and ends the server of ForHandler. It may be called twice.
func (c *Client) Close() {
	c.http.CloseIdleConnections()
	if c.stop != nil {
		c.stop()
	}
}

// NoAnswerError is the error when no agent listens at an address.
type NoAnswerError struct {
	Addr string
	Err  error
}

func (e *NoAnswerError) Error() string {
	return fmt.Sprintf("no agent answers at %s (%v); start one with `scagent agent`, or name another with -addr", e.Addr, e.Err)
}

func (e *NoAnswerError) Unwrap() error { return e.Err }

// notReached explains why a connection could not be opened.
func notReached(addr string, err error) error {
	if sys := (*os.SyscallError)(nil); errors.As(err, &sys) {
		err = sys.Err // without the name of the system call
	}
	if socket, ok := strings.CutPrefix(addr, "unix://"); ok && errors.Is(err, os.ErrPermission) {
		return home.NoAccess(socket)
	}
	return &NoAnswerError{Addr: addr, Err: err}
}

// addresses are sent in a header, see Diagnose.
type addresses []string

// do sends a request and returns the answer if its status is a success. body is nil, addresses, an
// io.Reader, the lines of a batch, or a value that is sent as JSON.
func (c *Client) do(ctx context.Context, method, path string, query url.Values, body any) (*http.Response, error) {
	var r io.Reader
	header := http.Header{}
	switch b := body.(type) {
	case nil:
	case addresses:
		if len(b) > 0 {
			header.Set(api.AddrsHeader, strings.Join(b, ","))
		}
	case byteRange:
		header.Set("Range", string(b))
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
	if s, ok := body.(api.SubmitRequest); ok {
		if s.Wait > 0 {
			header.Set(api.WaitHeader, s.Wait.String())
		}
		if s.Unmatched {
			header.Set(api.UnmatchedHeader, "1")
		}
	}
	if c.sources != "" && method == http.MethodPost {
		header.Set(api.SourcesHeader, c.sources)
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
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, c.failed(ctx, err)
	}
	if c.incomplete != nil && resp.Header.Get(api.IncompleteHeader) != "" {
		(*c.incomplete)()
	}
	if resp.StatusCode < 200 || resp.StatusCode > 299 {
		defer resp.Body.Close()
		return nil, c.refused(resp)
	}
	return resp, nil
}

// failed returns the error of a request or an answer that was interrupted, in one line.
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
	if u := (*url.Error)(nil); errors.As(err, &u) {
		err = u.Err
	}
	return fmt.Errorf("the agent at %s hung up: %w", c.addr, err)
}

// refused returns the error that an answer contains.
func (c *Client) refused(resp *http.Response) error {
	b, _ := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes)) // an incomplete error does not parse
	var e api.ErrorBody
	if json.Unmarshal(b, &e) != nil || e.Error == nil || e.Error.Message == "" {
		return fmt.Errorf("the program at %s is not an agent: %s", c.addr, resp.Status)
	}
	e.Error.Status = resp.StatusCode
	switch {
	case e.Error.Code != api.CodeUnauthorized:
	case c.token.text != "":
		e.Error.Message = fmt.Sprintf("the agent at %s rejects the token in %s; does it belong to another agent?", c.addr, c.token.source)
	case c.token.why != nil:
		e.Error.Message = fmt.Sprintf("the agent at %s requires a token, which was not found: %v", c.addr, c.token.why)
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
	if _, err := io.Copy(io.Discard, io.LimitReader(resp.Body, maxErrorBytes)); err != nil { // read, so that the connection can be reused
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
		resp, err := c.do(ctx, http.MethodPost, path, nil, body)
		if err != nil {
			yield(none, err)
			return
		}
		defer resp.Body.Close()
		for d := json.NewDecoder(resp.Body); ; {
			var v T
			err := d.Decode(&v)
			if err == io.EOF {
				return
			}
			if err != nil {
				err = c.failed(ctx, err)
			}
			if !yield(v, err) || err != nil {
				return
			}
		}
	}
}
