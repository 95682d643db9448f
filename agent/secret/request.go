package secret

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	scheme = "SC1"

	// requestAge is the maximum difference between the clocks of the two sides.
	requestAge = 2 * time.Minute
	// MaxSignedBytes is the maximum length of a signed request's body. Trackers have the same
	// limit.
	MaxSignedBytes = 128 << 10
	maxNonces      = 100_000
	nonceBytes     = 16
)

// SignRequest signs a request from a client that has no certificate, and returns the value for its
// Authorization header:
//
//	SC1 ts=1764000000,nonce=…,body=…,sig=…
//
// body is the SHA-256 of the request body. sig is an HMAC-SHA256 of the method, the path with its
// query, ts, nonce and body, joined by "\n". Its key is "discovery" in the package comment's table.
// nonce, body and sig are hexadecimal. The value is valid for one request, within two minutes of
// ts. Because the header includes the body's digest, the server can check the signature before it
// reads the body.
func (s *Secret) SignRequest(method, pathQuery string, body []byte, now time.Time) string {
	var nonce [nonceBytes]byte
	rand.Read(nonce[:])

	ts := strconv.FormatInt(now.Unix(), 10)
	n := hex.EncodeToString(nonce[:])
	sum := bodySum(body)
	return fmt.Sprintf("%s ts=%s,nonce=%s,body=%s,sig=%x", scheme, ts, n, sum, s.signature(method, pathQuery, ts, n, sum))
}

func (s *Secret) signature(lines ...string) []byte {
	mac := hmac.New(sha256.New, s.discovery[:])
	io.WriteString(mac, strings.Join(lines, "\n"))
	return mac.Sum(nil)
}

func bodySum(body []byte) string { return fmt.Sprintf("%x", sha256.Sum256(body)) }

// Nonces remembers the nonces of requests, so that none is accepted twice. The zero value is ready
// to use.
type Nonces struct {
	mu        sync.Mutex
	seen, old map[string]bool // seen has the nonces after since, and old the nonces of the period before
	since     time.Time
}

// take reports whether the nonce is new, and remembers it. It also returns false if maxNonces are
// already stored.
func (n *Nonces) take(nonce string, now time.Time) bool {
	n.mu.Lock()
	defer n.mu.Unlock()

	if now.Sub(n.since) > 2*requestAge+time.Second { // no request is valid for longer
		n.old = n.seen
		n.seen = map[string]bool{}
		n.since = now
	}

	if n.seen[nonce] || n.old[nonce] || len(n.seen) >= maxNonces {
		return false
	}
	n.seen[nonce] = true
	return true
}

// CheckRequest returns an error unless r was signed with one of the accepted secrets. It reads the
// body, and replaces it by a copy.
func (k *Keyring) CheckRequest(r *http.Request, nonces *Nonces) error {
	kind, rest, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(kind, scheme) {
		return errors.New("expected a member's certificate or a signed request; hint: sign the request with: scagent secret header")
	}

	fields := map[string]string{}
	for f := range strings.SplitSeq(rest, ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(f), "=")
		if _, twice := fields[name]; twice || len(fields) > 8 {
			return errHeader
		}
		fields[name] = value
	}

	ts, tsErr := strconv.ParseInt(fields["ts"], 10, 64)
	sig, sigErr := hex.DecodeString(fields["sig"])
	nonce, nonceErr := hex.DecodeString(fields["nonce"])
	areDecoded := tsErr == nil && sigErr == nil && nonceErr == nil
	if !areDecoded || len(nonce) != nonceBytes {
		return errHeader
	}

	now := k.now()
	if age := now.Sub(time.Unix(ts, 0)); age > requestAge || age < -requestAge {
		return fmt.Errorf("the request's timestamp is off by %v, and the limit is %v; hint: set the clocks, and sign it again", age.Round(time.Second), requestAge)
	}

	signed := slices.ContainsFunc(k.current().chain, func(e Entry) bool {
		return hmac.Equal(sig, e.Secret.signature(r.Method, r.URL.RequestURI(), fields["ts"], fields["nonce"], fields["body"]))
	})
	if !signed {
		return errors.New("invalid signature; hint: sign the request with this cluster's secret")
	}

	body, err := io.ReadAll(io.LimitReader(r.Body, MaxSignedBytes+1))
	if err != nil || len(body) > MaxSignedBytes {
		return fmt.Errorf("the body can't be read, or is larger than %d bytes", MaxSignedBytes)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	if bodySum(body) != fields["body"] {
		return errors.New(`the body doesn't match the signature; hint: pass the same body to "scagent secret header"`)
	}

	if !nonces.take(fields["nonce"], now) {
		return errors.New("this signature was already used, or too many requests were signed recently; hint: sign each request separately")
	}
	return nil
}

var errHeader = errors.New("invalid Authorization header")
