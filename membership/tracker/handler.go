package tracker

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/scagent/scagent/membership/packet"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// Path is where hosts are listed and announced.
const Path = "/hostsAvailable"

// MaxBodyBytes is the maximum size of a request body.
const MaxBodyBytes = 128 << 10

// Config configures a Handler.
type Config struct {
	// Members returns the members of the pool with their roles. It is called for each request, from
	// the request's goroutine. The handler doesn't modify the result. If Members is nil, only
	// announced hosts are listed.
	Members func() []Host
	// Logger receives the log. Default: no log.
	Logger *log.Logger
}

func (c *Config) log() *slog.Logger { return logs.From(c.Logger) }

// Handler implements the HTTP API. It starts no goroutines and need not be closed.
type Handler struct {
	cfg    Config // constant
	origin *http.CrossOriginProtection
	table  table
	full   rate.Sometimes // limits log lines about hosts that a full table rejected

	mu     sync.Mutex           // guards listed
	listed map[string]*lastSeen // the services of the last response, and recently departed ones, by id
}

// NewHandler returns a Handler without announced hosts.
func NewHandler(cfg Config) *Handler {
	if cfg.Members == nil {
		cfg.Members = func() []Host { return nil }
	}
	cfg.Logger = cmp.Or(cfg.Logger, log.New(io.Discard, "", 0))

	return &Handler{
		cfg:    cfg,
		origin: http.NewCrossOriginProtection(),
		full:   rate.Sometimes{Interval: time.Minute},
		listed: make(map[string]*lastSeen),
	}
}

// Announced returns the announced hosts that haven't expired, least recently announced first.
// External is set for hosts that announced an sc-discovery service.
func (h *Handler) Announced() []Host {
	live := h.table.live()
	hosts := make([]Host, len(live))
	for i, e := range live {
		hosts[i] = e.host
	}
	return hosts
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == ServicesPath && r.Method == http.MethodPost:
		h.announce(w, r, parseServices, "bad_service", h.listServices)
	case r.URL.Path != Path:
		fail(w, http.StatusNotFound, "not_found", "unknown path: expected "+Path+", or POST "+ServicesPath)
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		h.list(w)
	case r.Method == http.MethodPost:
		h.announce(w, r, parseHostEntry, "bad_host", h.list)
	default:
		w.Header().Set("Allow", "GET, HEAD, POST")
		fail(w, http.StatusMethodNotAllowed, "method_not_allowed", fmt.Sprintf("unsupported method %.20q: expected GET or POST", r.Method))
	}
}

// announce handles a POST. It stores the entries that parse finds in the body, and calls list to
// write the response. code is the error code to send if a field is invalid.
func (h *Handler) announce(w http.ResponseWriter, r *http.Request, parse func([]byte, netip.AddrPort) ([]*entry, error), code string, list func(http.ResponseWriter)) {
	if err := h.origin.Check(r); err != nil {
		fail(w, http.StatusForbidden, "cross_origin", "cross-origin requests can't announce hosts")
		return
	}

	if e := r.Header.Get("Content-Encoding"); e != "" && !strings.EqualFold(e, "identity") {
		fail(w, http.StatusUnsupportedMediaType, "bad_encoding", fmt.Sprintf("unsupported Content-Encoding %.20q: expected an uncompressed body", e))
		return
	}

	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxBodyBytes))
	if big := (*http.MaxBytesError)(nil); errors.As(err, &big) {
		fail(w, http.StatusRequestEntityTooLarge, "too_large", fmt.Sprintf("the body is larger than %d bytes", MaxBodyBytes))
		return
	}
	if err != nil {
		fail(w, http.StatusBadRequest, "bad_request", "the body ended early")
		return
	}

	entries, err := parse(body, sourceOf(r))
	if errors.Is(err, errNotJSON) {
		fail(w, http.StatusBadRequest, "bad_json", err.Error())
		return
	}
	if err != nil {
		fail(w, http.StatusBadRequest, code, err.Error())
		return
	}

	if stored := h.put(w, entries...); stored {
		list(w)
	}
}

// parseHostEntry parses the announcement of a host that came from source.
func parseHostEntry(body []byte, source netip.AddrPort) ([]*entry, error) {
	addr, _ := source.Addr().MarshalText() // empty if it is invalid
	host, err := parseHost(body, string(addr))
	return []*entry{hostEntry(host)}, err
}

// put adds or renews entries. If the table is full, it adds those that fit, sends an error response and returns
// false.
func (h *Handler) put(w http.ResponseWriter, all ...*entry) bool {
	var full error
	for _, e := range all {
		isNew, err := h.table.add(e)
		if err != nil {
			full = err
			h.full.Do(func() {
				h.cfg.log().Warn("tracker: host refused", logs.Quoted("addr", e.host.HostPort()), "error", err)
			})
		} else if isNew {
			h.cfg.log().Debug("tracker: host announced",
				logs.Quoted("addr", e.host.HostPort()), logs.Quoted("roles", e.host.Roles), logs.Quoted("name", e.host.Name), "external", e.host.External)
		}
	}

	if full != nil {
		w.Header().Set("Retry-After", "3")
		fail(w, http.StatusServiceUnavailable, "full", full.Error())
	}
	return full == nil
}

// sourceOf returns the source address of a request. It is invalid if the request has none.
func sourceOf(r *http.Request) netip.AddrPort {
	ap, _ := netip.ParseAddrPort(r.RemoteAddr)
	return netip.AddrPortFrom(ap.Addr().Unmap().WithZone(""), ap.Port())
}

// list streams the hosts, so that concurrent requests do not each hold a copy of a long list.
func (h *Handler) list(w http.ResponseWriter) {
	members, taken, announced := h.hosts()
	out := startJSON(w)

	writeHosts := func(role string) {
		sep := ""
		put := func(b []byte) {
			out.WriteString(sep)
			out.Write(b)
			sep = ","
		}

		for i := range members {
			if m := &members[i]; m.is(role) {
				if b, err := encode(m); err == nil {
					put(b)
				}
			}
		}

		for _, e := range announced {
			if e.host.is(role) && !taken[e.host.HostPort()] {
				put(e.json)
			}
		}
	}

	out.WriteString(`{"masters":[`)
	writeHosts(Master)
	out.WriteString(`],"workers":[`)
	writeHosts(Worker)
	out.WriteString("]}\n")
	out.Flush() // fails only if the client is gone
}

// lastSeen remembers a listed service, without its data, so that it can be listed as unavailable
// after it departs.
type lastSeen struct {
	service  service
	departed time.Time // zero while the service is live
}

// departureTTL is how long a departed service is listed as unavailable. sc-discovery clients detect
// departures only from such entries, and send a request every 3 s.
const departureTTL = 4500 * time.Millisecond

// services returns the live and the recently departed services. If two have the same id, a member's
// service wins, and otherwise the one that was announced earlier.
func (h *Handler) services() []service {
	h.mu.Lock()
	defer h.mu.Unlock()

	members, taken, announced := h.hosts()
	var all []service
	live := make(map[string]bool)
	add := func(services []service) {
		for _, s := range services {
			if live[s.ID] {
				continue
			}
			live[s.ID] = true
			all = append(all, s)

			// Remember the form in which the service is listed after its departure.
			s.Data = nil
			s.Available = false
			h.listed[s.ID] = &lastSeen{service: s}
		}
	}

	for i := range members {
		add(members[i].services())
	}
	for _, e := range announced {
		if e.host.External || !taken[e.key] {
			add(e.services())
		}
	}

	// Add the services that have departed recently, and forget the others.
	now := time.Now()
	for id, s := range h.listed {
		if live[id] {
			continue
		}
		s.departed = cmp.Or(s.departed, now)
		if now.Sub(s.departed) < departureTTL {
			all = append(all, s.service)
		} else {
			delete(h.listed, id)
		}
	}
	return all
}

// listServices writes the map of services.
func (h *Handler) listServices(w http.ResponseWriter) {
	all := h.services()

	out := startJSON(w)
	out.WriteString("{")
	sep := ""
	for i := range all {
		s := &all[i]
		if len(s.Data) == 0 {
			s.Data = json.RawMessage("{}")
		}

		id, _ := packet.JSON(s.ID) // a string: never fails
		if b, err := packet.JSON(s); err == nil {
			fmt.Fprintf(out, "%s%s:%s", sep, id, b)
			sep = ","
		}
	}

	out.WriteString("}\n")
	out.Flush() // fails only if the client is gone
}

// hosts returns the members, their addresses, and the announced hosts.
func (h *Handler) hosts() (members []Host, taken map[string]bool, announced []*entry) {
	members = h.cfg.Members()
	taken = make(map[string]bool, len(members))
	for i := range members {
		taken[members[i].HostPort()] = true
	}
	return members, taken, h.table.live()
}

// startJSON sets the headers of a JSON response and returns a writer for its body.
func startJSON(w http.ResponseWriter) *bufio.Writer {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	return bufio.NewWriter(w)
}

// encode returns h as JSON without a trailing newline.
func encode(h *Host) ([]byte, error) {
	c := *h
	if len(c.Data) == 0 {
		c.Data = json.RawMessage("{}")
	}
	return packet.JSON(&c)
}

// fail sends an error response.
func fail(w http.ResponseWriter, status int, code, message string) {
	var e errorBody
	e.Error.Code = code
	e.Error.Message = message
	b, _ := json.Marshal(e) // two strings: never fails

	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	w.Write(append(b, '\n'))
}

// errorBody is the body of an error response.
type errorBody struct {
	Error struct {
		Code    string `json:"code"`
		Message string `json:"message"`
	} `json:"error"`
}
