package invite

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/membership/wake"
)

const (
	// EnvelopesPath is the route at which anybody may GET the envelopes of a node's invitations, over
	// TLS. The response is a JSON list of base64 strings.
	EnvelopesPath = "/scagent/v1/envelopes"
	// MaxEnvelopes is how many short codes a node has open at most.
	MaxEnvelopes = 16

	// Any host on the LAN can offer envelopes, and each costs the guest a key derivation.
	maxInviters = 64
	maxPorts    = 4 // of one address
	maxTries    = 128

	listenTime   = 3 * time.Second // an inviter announces itself every second
	fetchTimeout = 5 * time.Second

	envelopeSuffix = ".envelope" // the last envelope that this host has opened, as an offer
)

// offer is an envelope, and the address at which it was found.
type offer struct {
	Envelope []byte         `json:"envelope"`
	From     netip.AddrPort `json:"from"`
}

// open returns the Code in the envelope. The address of the offer becomes its first one, because the
// inviter may not know the address at which this host reaches it. That is safe for a copied envelope
// too, since Join checks the inviter's key.
func (o *offer) open(short ShortCode) (*Code, error) {
	c, err := short.Open(o.Envelope)
	if err != nil {
		return nil, err
	}

	others := slices.DeleteFunc(c.Addrs, func(addr string) bool { return addr == o.From.String() })
	c.Addrs = append([]string{o.From.String()}, others...)
	return c, nil
}

// Recall returns the invitation that t stands for, if that takes no network: a long one, or the one
// that this short code has opened before. Otherwise it returns nil.
func (g *Guest) Recall(t Typed) *Code {
	if t.Long != nil {
		return t.Long
	}

	var stored offer
	if !home.ReadJSON(g.File+envelopeSuffix, &stored) {
		return nil
	}
	c, _ := stored.open(t.Short) // nil for another code
	return c
}

// Find returns the invitation that t stands for. For a short code, it fetches envelopes from t.Hosts
// and from the inviters on the LAN, until the code opens one. It sends nothing that depends on the
// code. The envelope is stored, because the inviter stops offering it once it is used up, and this
// host may have to ask for the secret again.
func (g *Guest) Find(ctx context.Context, t Typed) (c *Code, err error) {
	if c = g.Recall(t); c == nil {
		if c, err = g.search(ctx, t); err != nil {
			return nil, err
		}
	}

	c.names = slices.DeleteFunc(slices.Clone(t.Hosts), func(host string) bool { return !membership.IsSeedName(host) })
	if t.Long != nil {
		return c, nil
	}

	// The envelope may be a copy from another host, whose address doesn't lead to the inviter.
	for _, host := range t.Hosts {
		addrs, _ := membership.ResolveHost(ctx, host) // the code has other addresses
		for _, at := range addrs {
			if !slices.Contains(c.Addrs, at.String()) {
				c.Addrs = append(c.Addrs, at.String())
			}
		}
	}
	return c, nil
}

func (g *Guest) search(ctx context.Context, t Typed) (*Code, error) {
	ctx, cancel := context.WithCancel(ctx)
	s := &search{guest: g, offers: make(chan offer), asked: map[netip.AddrPort]bool{}, ports: map[netip.Addr]int{}}
	go s.run(ctx, t.Hosts)
	defer func() {
		cancel()
		for range s.offers { // wait for the goroutines
		}
	}()

	var tried [][]byte
	for o := range s.offers {
		if slices.ContainsFunc(tried, func(e []byte) bool { return bytes.Equal(e, o.Envelope) }) {
			continue
		}
		if len(tried) == maxTries || ctx.Err() != nil {
			break
		}
		tried = append(tried, o.Envelope)

		if c, err := o.open(t.Short); err == nil {
			return c, g.store(o)
		}
	}
	return nil, &RetryError{s.notFound(len(tried), t.Hosts)}
}

func (g *Guest) store(o offer) error {
	b, err := json.Marshal(o)
	if err == nil {
		err = home.RewriteFile(g.File+envelopeSuffix, b, 0o600)
	}
	if err != nil {
		return fmt.Errorf("can't store the secret: %w", err)
	}
	return nil
}

// search collects the envelopes that other hosts offer.
type search struct {
	guest  *Guest
	offers chan offer // closed when all hosts have answered
	wg     sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	asked    map[netip.AddrPort]bool
	ports    map[netip.Addr]int // how many were asked at each address
	answered bool               // a host that the user has named has answered
	failure  error              // why such a host hasn't
}

func (s *search) run(ctx context.Context, hosts []string) {
	defer close(s.offers)
	defer s.wg.Wait()

	for _, host := range hosts {
		s.wg.Go(func() {
			addrs, err := membership.ResolveHost(ctx, host)
			if err != nil {
				s.note(err)
			}
			for _, at := range addrs {
				s.ask(ctx, at, true)
			}
		})
	}

	if s.guest.LAN != nil {
		listening, cancel := context.WithTimeout(ctx, listenTime)
		defer cancel()

		// Without multicast, the hint of notFound applies.
		_ = beacon.Inviters(listening, s.guest.LAN, s.guest.Interfaces, func(at netip.AddrPort) { s.ask(ctx, at, false) })
	}
}

// ask fetches the envelopes at an address in the background, unless that was done before. The limit
// on inviters doesn't apply to the hosts that the user has named.
func (s *search) ask(ctx context.Context, at netip.AddrPort, isNamed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	isBeyondLimit := len(s.asked) >= maxInviters || s.ports[at.Addr()] >= maxPorts
	if s.asked[at] || !isNamed && isBeyondLimit {
		return
	}
	s.asked[at] = true
	s.ports[at.Addr()]++

	s.wg.Go(func() {
		envelopes, err := s.fetch(ctx, at)
		if isNamed {
			s.note(err)
		}

		// Senders take turns at the channel, so one address can use up only its share of the tries.
		for _, e := range envelopes {
			wake.Put(ctx, s.offers, offer{Envelope: e, From: at})
		}
	})
}

func (s *search) note(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if err == nil {
		s.answered = true
	} else {
		s.failure = err
	}
}

func (s *search) fetch(ctx context.Context, at netip.AddrPort) (envelopes [][]byte, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+at.String()+EnvelopesPath, nil)
	if err != nil {
		return nil, err
	}

	// Nothing can be verified yet, and neither the request nor the response is confidential.
	res, err := s.guest.client(fetchTimeout, &tls.Config{InsecureSkipVerify: true}).Do(req)
	if err != nil {
		return nil, fmt.Errorf("no agent with a secret answers at %s", at)
	}
	defer res.Body.Close()

	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the agent at %s doesn't support short codes", at)
	}
	return readEnvelopes(res.Body)
}

// readEnvelopes parses the response of EnvelopesPath, which comes from an unknown host.
func readEnvelopes(r io.Reader) (envelopes [][]byte, err error) {
	if err := json.NewDecoder(io.LimitReader(r, 2*MaxEnvelopes*maxEnvelopeBytes)).Decode(&envelopes); err != nil {
		return nil, errors.New("its list of invitations is invalid")
	}
	return envelopes[:min(len(envelopes), MaxEnvelopes)], nil
}

// notFound explains a search in which the code has opened none of the tried envelopes.
func (s *search) notFound(tried int, hosts []string) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	const again = `; hint: check the code, or get a new one with "scagent invite" on a host in the pool`
	switch {
	case len(hosts) > 0 && !s.answered:
		return fmt.Errorf("can't ask %s about the code: %w; hint: check the address, and open its TCP port"+copyFromInviter, strings.Join(hosts, " or "), s.failure)
	case len(hosts) > 0:
		return fmt.Errorf("%s has no invitation with this code, which may be mistyped, used or expired"+again, strings.Join(hosts, " or "))
	case tried >= maxTries || len(s.asked) >= maxInviters:
		return errors.New("too many hosts on this network offer invitations; hint: name the inviting host with -join HOST")
	case tried > 0:
		return errors.New("no host on this network has an invitation with this code, which may be mistyped, used or expired" + again)
	}
	return errors.New("found no host with an open invitation" +
		"; hint: if the inviting host is on another network, or multicast is blocked, add -join HOST" +
		`; hint: if the code is used or expired, get a new one with "scagent invite" on a host in the pool`)
}
